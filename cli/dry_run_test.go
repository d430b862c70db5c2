package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/migration"
)

// dryRuns has the arguments of each form of each command with --dry-run. The last word is the target's state.
// 'migrate' without --finish needs a real ZooKeeper, so systemtest/migration checks that form.
var dryRuns = map[string][]string{
	"backup restore": {
		"DATA empty",
		"--replace DATA used",
		"--replace --sessions --above 0x900000000 DATA used",
		"--salvage DATA empty",
		"--path /app DATA used",
	},
	"deleteall": {"/app --server used"},
	"undo":      {"--yes /app --server used"},
	"import":    {"empty", "--replace used", "ZOOKEEPER empty", "SERVER empty"},
	"migrate":   {"--ensemble-stopped --finish ZOOKEEPER following"},
}

const dryRunExport = `{"path":"/app","text":"exported"} {"path":"/app/entry-0000000005"}`

func TestEveryDryRunChangesNothing(t *testing.T) {
	data := filepath.Join(t.TempDir(), "data")
	stopped, err := embedded.New(embedded.Options{Dir: data})
	require.NoError(t, err)
	running := embedded.Start(t)
	for _, at := range []string{stopped.Address(), running} {
		mustSucceed(t, "", "create --server "+at+" /app saved")
	}
	require.NoError(t, stopped.Close())
	sources := strings.NewReplacer("DATA", data, "SERVER", running, "ZOOKEEPER", "../storage/zkfiles/testdata/3.8.6")

	root := newRootCommand(&cluster.Environment{Cluster: new(cluster.Flags)})
	for _, name := range commandsWithFlag(root, "dry-run") {
		require.NotEmpty(t, dryRuns[name], "add the forms of %s to dryRuns", name)
		for _, form := range dryRuns[name] {
			t.Run(name+" "+form, func(t *testing.T) {
				t.Parallel()
				last := strings.LastIndex(form, " ") + 1
				at, describe := startTarget(t, form[last:])
				line := name + " " + sources.Replace(form[:last]) + at
				before := describe()

				mustSucceed(t, dryRunExport, line+" --dry-run")
				require.Equal(t, before, describe())

				status, _, stderr := run(dryRunExport, strings.Fields(line+" --key --dry-run")...)
				require.Equal(t, 2, status, stderr)
				require.Contains(t, stderr, "--key takes --dry-run as its value")
				require.Equal(t, before, describe())

				mustSucceed(t, dryRunExport, line)
				require.NotEqual(t, before, describe(), "the real run must make a visible change")
			})
		}
	}
}

// startTarget starts a server. describe returns its phase and its tree.
func startTarget(t *testing.T, state string) (at string, describe func() string) {
	at = embedded.Start(t)
	dial := func(ctx context.Context) (*client.Client, error) {
		return client.Dial(ctx, client.Options{Servers: []string{at}, ReadOnly: true})
	}
	copier := migration.NewCopier(t.Context(), dial)
	t.Cleanup(copier.Close)
	switch state {
	case "used":
		mustSucceed(t, "", "create --server "+at+" /app current")
	case "following":
		copier.Readable = true
		require.NoError(t, copier.Begin())
		require.NoError(t, copier.Copied(1))
	}
	return at, func() string {
		observer := migration.NewCopier(t.Context(), dial) // a restore ends earlier sessions
		defer observer.Close()
		status, err := observer.Status()
		require.NoError(t, err)
		_, tree, _ := run("stat /\nls -l /\nstat /app\nls -R --values /", "cli", "-r", at) // /app may be missing
		require.Contains(t, tree, "/zookeeper")
		return fmt.Sprintln(status.Phase, status.Nodes, tree)
	}
}

func mustSucceed(t *testing.T, input, line string) {
	t.Helper()
	status, _, stderr := run(input, strings.Fields(line)...)
	require.Zero(t, status, "%s: %s", line, stderr)
}
