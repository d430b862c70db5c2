package subtrees

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func listBesideEtcdctl(t *testing.T) {
	etcdctl, keys := needPeer(t, "etcdctl"), 10**benchZnodes
	etcd, url := startEtcd(t)
	w := newPlainWorkbench(t, keys, 0)
	paths, err := processes.Run("cli", w.server.Client, "ls", "-R", "/app")
	require.NoError(t, err)
	flags := []string{"--endpoints", url, "--command-timeout", "1m"}
	value := " " + strings.Repeat("x", 64) + "\n"
	for batch := range slices.Chunk(strings.Fields(paths), 1000) {
		put := exec.CommandContext(t.Context(), etcdctl, append(flags, "txn")...)
		put.Stdin = strings.NewReader("\nput " + strings.Join(batch, value+"put ") + value + "\n\n")
		measureCommand(t, put, 0, 0)
	}
	compareSides(fmt.Sprintf("a list of %d keys: milliseconds of CPU time, with the server's", keys), 7,
		side{"ls -R", func() float64 { return 1e3 * w.run(t, job{line: "cli SERVER ls -R /app"}).cpuSeconds }},
		side{"etcdctl get --keys-only", func() float64 {
			before := cpuSecondsOf(t, etcd.PID())
			own := measure(t, etcdctl, append(flags, "get", "--prefix", "--keys-only", "/app")...).cpuSeconds
			return 1e3 * (own + cpuSecondsOf(t, etcd.PID()) - before)
		}})
}

func importBesideRelease(t *testing.T) {
	const release = "0.17.0"
	znodes := 10 * *benchZnodes
	w := newPlainWorkbench(t, znodes, 0)
	export := filepath.Join(t.TempDir(), "export.json")
	processes.Must(t, "sh", "-c", `"$0" export "$1" >"$2"`, releases.Program(t, release), w.server.Client+"/app", export)
	cpu := func(name, program string) side {
		return side{name, func() float64 {
			defer w.prepare(t, withoutCopy...)
			return 1e3 * measure(t, program, "import", export, w.server.Client+"/copy").cpuSeconds
		}}
	}
	compareSides(fmt.Sprintf("an import of %d znodes: milliseconds of the client's CPU time", znodes), 5,
		cpu("the source", processes.Binary), cpu(release, releases.Program(t, release)))
}

func updateBesideOneWorker(t *testing.T) {
	const calls = 600
	cluster := processes.NewWith(t, 1, "max_client_connections = 0\n")
	sessions := make([]*client.Client, 100)
	for i := range sessions {
		sessions[i] = cluster.Connect(t)
	}
	lastZxid := func() int64 {
		stat, err := sessions[0].Set(t.Context(), "/", nil, client.AnyVersion)
		require.NoError(t, err)
		return stat.Mzxid
	}
	transactions := func(name string, workers int) side {
		return side{name, func() float64 {
			before := lastZxid()
			require.NoError(t, parallel.UntilError(workers, workers, func(i int) error {
				return parallel.UntilError(calls/workers, 1, func(int) error {
					return recipes.Update(t.Context(), sessions[i], "/n", func([]byte) ([]byte, error) { return []byte("x"), nil })
				})
			}))
			return float64(lastZxid()-before-1) / calls
		}}
	}
	compareSides("Update of one znode: transactions for each call", 3, transactions("100 workers", len(sessions)), transactions("one worker", 1))
}

var librarySources = regexp.MustCompile(`^(go\.mod|go\.sum|(client|internal|wire)/.*\.go)$`)

func membersBesideRelease(t *testing.T) {
	const release = "0.18.0"
	released := t.TempDir()
	for name, text := range releases.Files(t, release, librarySources) {
		require.NoError(t, os.MkdirAll(filepath.Dir(filepath.Join(released, name)), 0o700))
		require.NoError(t, os.WriteFile(filepath.Join(released, name), []byte(text), 0o600))
	}
	source, err := filepath.Abs("testdata/members/main.go")
	require.NoError(t, err)
	s := startServer(t, false)
	fill(t, s.cluster.Connect(t), "/app", *benchZnodes, *benchZnodes)
	cpu := func(name, module string) side {
		program := filepath.Join(t.TempDir(), "members")
		processes.Must(t, "go", "-C", module, "build", "-o", program, source)
		return side{name, func() float64 {
			output, err := exec.CommandContext(t.Context(), program, s.Client).CombinedOutput()
			require.NoError(t, err, "%s", output)
			microseconds, err := strconv.ParseFloat(strings.TrimSpace(string(output)), 64)
			require.NoError(t, err)
			return microseconds
		}}
	}
	compareSides(fmt.Sprintf("one change among %d members: microseconds of the client's CPU time", *benchZnodes), 3,
		cpu("the source", "../.."), cpu(release, released))
}
