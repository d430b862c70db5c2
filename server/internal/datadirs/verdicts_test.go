package datadirs

import (
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

var update = flag.Bool("update", false, "rewrite the verdicts in testdata/verdicts.txt")

// TestVerdicts pins what a start does after each chore in the file.
func TestVerdicts(t *testing.T) {
	const file = "testdata/verdicts.txt"
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	blocks := strings.Split(strings.TrimSpace(string(text)), "\n\n")
	if *update {
		t.Cleanup(func() { require.NoError(t, os.WriteFile(file, []byte(strings.Join(blocks, "\n\n")+"\n"), 0o600)) })
	}
	for i := 1; i < len(blocks); i++ {
		lines := strings.Split(blocks[i], "\n")
		name, steps := lines[0], lines[1]
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			got := strings.Join(append([]string{name, steps}, verdicts(t, steps)...), "\n")
			if *update {
				blocks[i] = got
			}
			require.Equal(t, blocks[i], got)
		})
	}
}

func TestCopyWithItsOwnWritesRunsBesideTheOriginal(t *testing.T) {
	m := newMachine(t)
	m.do("run a; cp -RLp data data2; run b; dataDir data2; dataLogDir none; run x; dataLogDir txn")
	verdict, _ := m.verdict()
	require.Contains(t, verdict, "REFUSES", "the original has stopped, so this may be a rehearsed move")

	original, err := vfs.OS{}.Lock(m.root + "/data/lock")
	require.NoError(t, err)
	defer original.Close()
	verdict, _ = m.verdict()
	require.Equal(t, "serves [a x] from "+m.root+"/data2/log, with a caveat", verdict)
}

// verdicts returns a line for each different verdict, with the kinds of server that get it.
func verdicts(t *testing.T, steps string) (lines []string) {
	all := []string{"stop", "crash", "follower's stop", "follower's crash"}
	kinds := map[string][]string{}
	for _, kind := range all {
		m := newMachine(t)
		m.crashes = strings.HasSuffix(kind, "crash")
		m.follows = strings.HasPrefix(kind, "follower")
		m.do(steps)
		verdict, command := m.verdict()
		if command != "" {
			m.do(command)
			second, _ := m.verdict()
			verdict += "\n    after its command: " + second
		}
		verdict = strings.ReplaceAll(verdict, m.root+"/", "")
		if kinds[verdict] == nil {
			lines = append(lines, verdict)
		}
		kinds[verdict] = append(kinds[verdict], kind)
	}
	for i, verdict := range lines {
		if slices.Equal(kinds[verdict], all) {
			kinds[verdict] = []string{"always"}
		}
		lines[i] = "  " + strings.Join(kinds[verdict], ", ") + ": " + verdict
	}
	return lines
}

var (
	printedCommand = regexp.MustCompile(`run '([^']*)'`)
	details        = regexp.MustCompile(`(?s)(: | \(|[.;] ).*`)
)

// verdict tries a start. It also returns the first command that the server prints.
func (m *machine) verdict() (verdict, command string) {
	_, predicted := LocateAndVerifyLog(m.settings)
	err := m.open()
	var message string
	if err != nil {
		message = err.Error()
		verdict = "REFUSES, " + details.ReplaceAllString(message, "")
	} else {
		m.end(!m.crashes)
		message = strings.Join(m.found.Caveats, " ")
		verdict = fmt.Sprintf("serves %v from %s", m.writes(), resolveSymlinks(m.settings.Data+"/log"))
		verdict += strings.Repeat(", with a caveat", len(m.found.Caveats)) + strings.Repeat(", with a warning", len(m.found.Warnings))
	}
	if (predicted == nil) != (err == nil) {
		verdict += " (NOT PREDICTED)"
	}
	if match := printedCommand.FindStringSubmatch(message); match != nil {
		command = match[1]
	}
	return verdict, command
}
