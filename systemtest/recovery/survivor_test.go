package recovery

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var variableText = regexp.MustCompile(`\b\d[\w:-]*(\\\.\d+Z)?`)

// TestOneSurvivorOfThree types the commands of the page's example, and compares what they print.
func TestOneSurvivorOfThree(t *testing.T) {
	t.Parallel()
	w := newWorld(t, "survivor", 3, "")
	w.backUp()
	w.work()
	all := w.cluster.Servers
	w.kill(all...)
	w.lose(all[1:]...)

	text, err := os.ReadFile(page)
	require.NoError(t, err)
	_, section, _ := strings.Cut(string(text), "\n## One survivor of three\n")
	section, _, _ = strings.Cut(section, "\n## ")
	here := strings.NewReplacer(
		"$ zabkeeper", processes.Binary,
		"$ ", "",
		"/var/lib/zabkeeper", all[0].Data,
		"/backups", w.backups,
		"--config /etc/zabkeeper/server.toml", "--id 1 --wait 0s")
	var output string
	for _, line := range pageCommand.FindAllStringSubmatch(section, -1) {
		if strings.HasPrefix(line[1], "$ ") {
			output, err = processes.Command("", "sh", "-c", here.Replace(line[1]))
			require.NoError(t, err)
			continue
		}
		shown := variableText.ReplaceAllString(regexp.QuoteMeta(line[1]), `\S+`)
		require.Regexp(t, strings.NewReplacer("/backups", `\S+`, "sessions", "sessions?").Replace(shown), output)
	}
	w.start(all...)
	w.cluster.AwaitServing(all...)
	require.Equal(t, w.history.tree(), w.treeAt(all[2]))
}
