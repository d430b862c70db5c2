package recovery

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const page = "../../docs/operate/disaster-recovery.md"

var (
	pageCommand    = regexp.MustCompile(`(?m)^ {7}(\S.*)$`)
	printedMark    = regexp.MustCompile(`(?m)^mark: (\S+)$`)
	printedAnswer  = regexp.MustCompile(`(?m)^contains \S+: (yes|no|unknown)\b`)
	printedHistory = regexp.MustCompile(`(?m)^  (\S+) +# up to `)
	printedZxid    = regexp.MustCompile(`up to (?:transaction )?(0x[0-9a-f]+)`)
)

// operator follows the page. Of the copies, it knows only what the page's commands print.
type operator struct {
	w                 *world
	compare, makeAnew []string // the commands of the two sections

	damaged map[string]bool
	highest uint64 // of all zxids
	answers []answer
}

// answer says whether one copy contains the last change of another.
type answer struct{ copy, other, verdict string }

func newOperator(w *world) *operator {
	text, err := os.ReadFile(page)
	require.NoError(w.t, err)
	commandsOf := func(heading string) (commands []string) {
		_, section, _ := strings.Cut(string(text), "\n## "+heading+"\n")
		section, _, _ = strings.Cut(section, "\n## ")
		for _, match := range pageCommand.FindAllStringSubmatch(section, -1) {
			commands = append(commands, match[1])
		}
		require.Len(w.t, commands, 2, "the commands of %q", heading)
		return commands
	}
	return &operator{
		w:        w,
		compare:  commandsOf("Which copy is the newest?"),
		makeAnew: commandsOf("Start a new cluster"),
		damaged:  map[string]bool{},
	}
}

// run types a command of the page, with these replacements. It may fail, or answer no or unknown.
func (o *operator) run(command string, replacements ...string) (output string, ok bool) {
	words := strings.Fields(strings.NewReplacer(replacements...).Replace(command))
	if words[0] == "zabkeeper" {
		words[0] = processes.Binary
	}
	output, err := processes.Command("", words...)
	if exit, failed := errors.AsType[*exec.ExitError](err); !failed || !slices.Contains([]int{1, 4, 5}, exit.ExitCode()) {
		require.NoError(o.w.t, err)
	}
	return output, err == nil
}

func (o *operator) copies() (all []string) {
	for _, s := range o.w.cluster.Servers {
		saved, err := filepath.Glob(filepath.Join(s.Data, "saved-*"))
		require.NoError(o.w.t, err)
		all = append(append(all, s.Data), saved...)
	}
	// Of a folder with several histories, the command names the last backup of each.
	output, _ := o.run(o.compare[0], "COPY", o.w.backups)
	histories := printedHistory.FindAllStringSubmatch(output, -1)
	for _, match := range histories {
		all = append(all, match[1])
	}
	if len(histories) > 0 {
		return all
	}
	return append(all, o.w.backups)
}

// newestCopies takes steps 1 and 2.
func (o *operator) newestCopies() (newest []string) {
	var withData, flags []string
	for _, copy := range o.copies() {
		output, ok := o.run(o.compare[0], "COPY", copy)
		o.damaged[copy] = !ok
		for _, match := range printedZxid.FindAllStringSubmatch(output, -1) {
			zxid, err := strconv.ParseUint(match[1], 0, 64)
			require.NoError(o.w.t, err)
			o.highest = max(o.highest, zxid)
		}
		if mark := printedMark.FindStringSubmatch(output); mark != nil {
			withData = append(withData, copy)
			flags = append(flags, "--contains "+mark[1])
		}
	}
	for _, copy := range withData {
		output, _ := o.run(o.compare[1], "--contains MARK1 --contains MARK2", strings.Join(flags, " "), "COPY", copy)
		matches := printedAnswer.FindAllStringSubmatch(output, -1)
		require.Len(o.w.t, matches, len(flags), output)
		hasAll := true
		for i, match := range matches {
			o.answers = append(o.answers, answer{copy, withData[i], match[1]})
			hasAll = hasAll && match[1] == "yes"
		}
		if hasAll {
			newest = append(newest, copy)
		}
	}
	return newest
}

// recoverFrom takes the remaining steps. All of these copies have everything.
func (o *operator) recoverFrom(newest []string) {
	w := o.w
	if !w.wasRolledBack && len(w.withOwnDisks) >= w.majority() {
		w.start(w.withOwnDisks...)
		w.cluster.AwaitServing(w.withOwnDisks...)
		o.replaceAllBut(w.withOwnDisks)
		return
	}
	serving := w.serving()
	servesNewest := slices.ContainsFunc(serving, func(s *processes.Server) bool { return slices.Contains(newest, s.Data) })
	if !w.wasRolledBack && servesNewest {
		o.replaceAllBut(serving)
		return
	}
	undamaged := slices.IndexFunc(newest, func(copy string) bool { return !o.damaged[copy] })
	o.startNewCluster(newest[max(undamaged, 0)])
}

// replaceAllBut takes step 5.
func (o *operator) replaceAllBut(serving []*processes.Server) {
	for _, s := range o.w.cluster.Servers {
		if !slices.Contains(serving, s) {
			o.w.kill(s)
			o.w.moveAside("saved-now", s)
			o.w.start(s)
		}
	}
}

func (o *operator) startNewCluster(copy string) {
	w := o.w
	source := copy
	if slices.ContainsFunc(w.cluster.Servers, func(s *processes.Server) bool { return s.Data == copy }) {
		source = filepath.Join(copy, "saved-now")
	}
	if o.damaged[copy] {
		source = "--salvage " + source
	}
	w.kill(w.cluster.Servers...)
	w.moveAside("saved-now", w.cluster.Servers...)
	for _, command := range o.makeAnew {
		output, ok := o.run(command,
			"/var/lib/zabkeeper", w.cluster.Servers[0].Data,
			"--config /etc/zabkeeper/server.toml", "--id 1 --wait 0s",
			"ZXID", fmt.Sprintf("%#x", o.highest),
			"COPY", source)
		require.True(w.t, ok, output)
		require.NotContains(w.t, output, "has later writes, which the source lacks")
	}
	w.start(w.cluster.Servers...)
}
