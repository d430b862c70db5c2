package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/backup/copies"
	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/system/gctune"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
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
		Use:         "verify BACKUP",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Read a backup, or a data directory, to its end",
		Long: `Read a backup, or a data directory, to its end. The exit status is 1 if it is damaged.

Of a folder, only the newest backup is read, and the output names it.

Standard error names the cluster and the last change of the tree, also for what can be saved
from a damaged directory. With -o json, these facts are in the object. Elections, restores
and ephemeral znodes are no changes, so the copy with the highest zxid need not be the newest.
With >/dev/null, the facts are left out, unless the copy is damaged or you use --contains.

With --contains, standard output says whether this copy contains the last change of another
one: yes, no or unknown. Name the other copy, or the mark that this command has printed for it
on another machine. A folder stands for the last backup of each history in it. The exit status
is 4 if any answer is no, and otherwise 5 if any is unknown.`,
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
	gctune.Limit(resources.Memory().Bytes) // a recovery runs this command beside servers, also in their containers
	questions, err := v.questions(ctx)
	if err != nil {
		return err
	}
	found := copies.Verify(ctx, address, questions, backupPrinter(v.env))
	if found.Report == nil {
		return console.Failed(found.Err)
	}
	answers := v.answers(found.Findings)
	if v.output == console.Text {
		err = v.printText(&found, answers)
	} else {
		err = v.output.Write(v.env.Stdout, verificationJSON(&found, answers))
	}
	if err = errors.Join(found.Err, err); err != nil {
		return console.Failed(err)
	}
	return statusOf(answers)
}

func (v *verifier) printText(found *copies.Verification, answers []answer) error {
	isQuiet := found.Err == nil && len(answers) == 0 && isDiscarded(v.env.Stdout) // cron would mail the facts after every run
	if !isQuiet {
		_, _ = fmt.Fprint(v.env.Stderr, factsOf(found))
	}
	var text strings.Builder
	for _, a := range answers {
		text.WriteString(a.String() + "\n")
	}
	// This line comes last, because scripts take the last line of both outputs, or stop reading at "OK".
	if found.Err == nil {
		fmt.Fprintf(&text, "OK: %d nodes and %d sessions, up to %s of %s, digest %016x\n",
			found.Nodes, found.Sessions, found.Zxid, backup.FormatTime(found.At), found.Digest)
	}
	_, err := fmt.Fprint(v.env.Stdout, text.String())
	return err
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

func factsOf(found *copies.Verification) string {
	var b strings.Builder
	switch {
	case found.Unread > 0:
		fmt.Fprintf(&b, "backup: %s (the newest; %s not read)\n", found.Chosen, wording.Plural(found.Unread, "other"))
	case found.Chosen != "":
		fmt.Fprintf(&b, "backup: %s\n", found.Chosen)
	}
	change := found.Report.LastChange
	fmt.Fprintf(&b, "cluster: %s\n", found.Report.Cluster)
	fmt.Fprintf(&b, "last change: %s\n", change.Describe())
	if !change.IsZero() {
		fmt.Fprintf(&b, "mark: %s\n", change)
	}
	return b.String()
}

// verificationJSON describes a damaged copy without the keys zxid and as_of, and never has a key named loss. Released
// playbooks search the text for those, at any depth.
func verificationJSON(found *copies.Verification, answers []answer) map[string]any {
	values := map[string]any{"cluster": found.Report.Cluster}
	if found.Err == nil {
		values["nodes"] = found.Nodes
		values["sessions"] = found.Sessions
		values["zxid"] = found.Zxid.String()
		values["as_of"] = backup.FormatTime(found.At)
		values["digest"] = fmt.Sprintf("%016x", found.Digest)
	}
	if found.Chosen != "" {
		values["backup"], values["unread_backups"] = found.Chosen, found.Unread
	}
	if m := found.Report.LastChange; !m.IsZero() {
		values["last_change"] = m.Zxid().String()
		values["mark"] = m.String()
		if m.IsDated() && !m.Time().IsZero() {
			values["last_change_time"] = backup.FormatTime(m.Time())
		} else if !m.Time().IsZero() {
			values["last_change_not_before"] = backup.FormatTime(m.Time())
		}
	}
	if answers != nil {
		values["contains"] = answers
	}
	return values
}
