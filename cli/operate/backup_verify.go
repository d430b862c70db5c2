package operate

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/cli/console"
	"github.com/zabkeeper/zabkeeper/cli/operate/internal/copies"
	"github.com/zabkeeper/zabkeeper/migration/backup"
)

// verifier is the command 'backup verify'.
type verifier struct {
	env      *cluster.Environment
	output   console.Format
	contains []string
}

func newBackupVerifyCommand(env *cluster.Environment) *cobra.Command {
	v := verifier{env: env}
	c := &cobra.Command{
		Use:   "verify BACKUP",
		Short: "Read a backup, or a data directory, to its end",
		Long: `Read a backup, or a data directory, to its end. The exit status is 1 if it is damaged.

Standard error names the cluster and the last change of the tree, also for what can be saved
from a damaged directory. With -o json, these facts are in the object. Elections, restores
and ephemeral znodes are no changes, so the copy with the highest zxid need not be the newest.
With >/dev/null, the facts are left out, unless the copy is damaged or you use --contains.

With --contains, the command says whether this copy contains the last change of another one:
yes, no or unknown. Name the other copy, or the mark that this command has printed for it on
another machine. The answer does not affect the exit status.`,
		Example: `  zabkeeper backup verify /backups
  zabkeeper backup verify --contains /backups /var/lib/zabkeeper`,
		Args: argumentsCheck(backupArgument),
		RunE: func(c *cobra.Command, args []string) error { return v.run(c.Context(), args[0]) },
	}
	v.output.AddTo(c)
	c.Flags().StringArrayVar(&v.contains, "contains", nil, "say whether it has the last change of this other `copy`, or of this mark; can be repeated")
	return c
}

func (v *verifier) run(ctx context.Context, address string) error {
	spareMemory() // a recovery runs this command beside servers, also in their containers
	wanted, err := v.wantedMarks(ctx)
	if err != nil {
		return err
	}
	found := examineCopy(ctx, address, wanted, backupPrinter(v.env))
	if found.report == nil {
		return console.Failed(found.err)
	}
	if v.output != console.Text {
		values := v.factsJSON(found.report, wanted)
		if found.err == nil {
			maps.Copy(values, found.values)
		}
		return console.Failed(errors.Join(found.err, v.output.Write(v.env.Stdout, values)))
	}
	isQuiet := found.err == nil && len(wanted) == 0 && isDiscarded(v.env.Stdout) // cron would mail the facts after every run
	if !isQuiet {
		_, _ = fmt.Fprint(v.env.Stderr, v.factsText(found.report, wanted))
	}
	// The result comes last, because scripts take the last line of both outputs, or stop reading at "OK".
	if found.err == nil {
		_, found.err = fmt.Fprintln(v.env.Stdout, found.text)
	}
	return console.Failed(found.err)
}

// isDiscarded reports whether an output is the null device.
func isDiscarded(output io.Writer) bool {
	f, isTerminal := console.Terminal(output)
	if f == nil || isTerminal {
		return false
	}
	info, err := f.Stat()
	return err == nil && info.Mode()&os.ModeCharDevice != 0 // on Windows, os.SameFile cannot tell NUL from a pipe
}

// wantedMarks returns the last changes that --contains names.
func (v *verifier) wantedMarks(ctx context.Context) (marks []copies.Mark, err error) {
	for _, other := range v.contains {
		var mark copies.Mark
		switch {
		case other == "":
			return nil, console.Exit(console.StatusUsage, errors.New("--contains is empty; name another copy, or its mark"))
		case copies.LooksLikeMark(other):
			if mark, err = copies.ParseMark(other); err != nil {
				return nil, console.Exit(console.StatusUsage, fmt.Errorf("--contains %s: %w", other, err))
			}
		default:
			found := examineCopy(ctx, other, nil, backupPrinter(v.env))
			if found.report == nil {
				return nil, console.Failed(fmt.Errorf("--contains: %w", found.err))
			}
			if found.err != nil {
				backupPrinter(v.env)(fmt.Sprintf("warning: only the readable part of %s is compared: %v", other, found.err))
			}
			mark = found.report.LastChange
		}
		marks = append(marks, mark)
	}
	return marks, nil
}

// verification is what reading a copy has shown.
type verification struct {
	err    error          // why the copy cannot be restored as it is
	report *copies.Report // nil if nothing is readable
	// hasLoss is set if damage may hide transactions after those that the report describes.
	hasLoss bool
	// These fields describe the newest state, if err is nil.
	text   string
	values map[string]any
}

// examineCopy reads the newest state at an address, or else what can be saved from it.
func examineCopy(ctx context.Context, address string, wanted []copies.Mark, say func(string)) (found verification) {
	examine := func(state *backup.Loaded, dir string) {
		report := copies.Examine(state, dir, wanted)
		found.report = &report
	}
	err := backup.Visit(ctx, address, say, func(state *backup.Loaded, dir string) {
		found = describeState(state)
		examine(state, dir)
	})
	found.err = errors.Join(err, found.err)
	if found.report == nil && backup.IsState(address) {
		if state, loss, err := backup.Salvage(address); err == nil { // the first error says what is wrong
			found.hasLoss = !strings.HasSuffix(loss.String(), "\nlost: nothing")
			examine(&state, address)
		}
	}
	return found
}

func describeState(state *backup.Loaded) verification {
	digest := fmt.Sprintf("%016x", state.Tree.Digest())
	return verification{
		err: errors.Join(state.Missing, state.Complete()),
		text: fmt.Sprintf("OK: %d nodes and %d sessions, up to %s of %s, digest %s",
			state.Tree.NodeCount(), state.Tree.SessionCount(), state.Zxid, backup.FormatTime(state.At), digest),
		values: map[string]any{
			"nodes":    state.Tree.NodeCount(),
			"sessions": state.Tree.SessionCount(),
			"zxid":     state.Zxid.String(),
			"as_of":    backup.FormatTime(state.At),
			"digest":   digest,
		},
	}
}

func (v *verifier) factsText(report *copies.Report, wanted []copies.Mark) string {
	var b strings.Builder
	fmt.Fprintf(&b, "cluster: %s\n", report.Cluster)
	fmt.Fprintf(&b, "last change: %s\n", describeChange(report.LastChange))
	if !report.LastChange.IsZero() {
		fmt.Fprintf(&b, "mark: %s\n", report.LastChange)
	}
	for i, answer := range report.Answers {
		name := v.contains[i]
		if copies.LooksLikeMark(name) {
			name = wanted[i].Zxid().String()
		}
		fmt.Fprintf(&b, "contains %s: %s", name, answer.Verdict)
		if answer.Reason != "" {
			fmt.Fprintf(&b, " (%s)", answer.Reason)
		}
		b.WriteString("\n")
	}
	return b.String()
}

// describeChange names a last change for people.
func describeChange(m copies.Mark) string {
	switch {
	case m.IsZero():
		return "none"
	case m.Zxid() == 0:
		return "an ACL, at an unknown time"
	case m.IsDated():
		return fmt.Sprintf("%s of %s", m.Zxid(), backup.FormatTime(m.Time()))
	case m.Time().IsZero():
		return fmt.Sprintf("%s, a deletion or an ephemeral znode, at an unknown time", m.Zxid())
	}
	return fmt.Sprintf("%s, a deletion or an ephemeral znode, of %s or later", m.Zxid(), backup.FormatTime(m.Time()))
}

// answerJSON is the answer to one --contains.
type answerJSON struct {
	Copy       string         `json:"copy"`
	LastChange string         `json:"last_change"`
	Answer     copies.Verdict `json:"answer"`
	Reason     string         `json:"reason,omitempty"`
}

// factsJSON has no key named zxid, as_of or loss, at any depth, because released playbooks search the text for those.
func (v *verifier) factsJSON(report *copies.Report, wanted []copies.Mark) map[string]any {
	values := map[string]any{"cluster": report.Cluster}
	if m := report.LastChange; !m.IsZero() {
		values["last_change"] = m.Zxid().String()
		values["mark"] = m.String()
		if m.IsDated() && !m.Time().IsZero() {
			values["last_change_time"] = backup.FormatTime(m.Time())
		} else if !m.Time().IsZero() {
			values["last_change_not_before"] = backup.FormatTime(m.Time())
		}
	}
	var answers []answerJSON
	for i, answer := range report.Answers {
		answers = append(answers, answerJSON{v.contains[i], wanted[i].Zxid().String(), answer.Verdict, answer.Reason})
	}
	if answers != nil {
		values["contains"] = answers
	}
	return values
}
