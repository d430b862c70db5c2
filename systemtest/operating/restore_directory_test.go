package operating

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// lostCluster is a stopped cluster whose data directories have been moved away.
type lostCluster struct {
	*processes.Cluster
	t        *testing.T
	backups  string
	lastZxid uint64
}

// loseCluster writes /app, makes a backup, and stops all servers.
func loseCluster(t *testing.T, c *processes.Cluster) *lostCluster {
	lost := &lostCluster{Cluster: c, t: t, backups: t.TempDir()}
	zk := c.Connect(t)
	_, err := zk.Create(t.Context(), "/app", []byte("kept"), client.CreateOptions{})
	require.NoError(t, err)
	require.NoError(t, zk.Close(t.Context()))
	processes.Must(t, processes.Binary, "backup", "create", lost.backups, c.Addresses()[0])
	c.Settle()
	lost.lastZxid = c.LastZxid()
	processes.KillTogether(c.Servers...)
	for _, s := range c.Servers {
		require.NoError(t, os.Rename(s.Data, saved(s)))
	}
	return lost
}

func saved(s *processes.Server) string { return s.Data + ".saved" }

func restoreArguments(s *processes.Server, source string) []string {
	return []string{"backup", "restore", "--data", s.Data, "--id", fmt.Sprint(s.ID), source}
}

func (c *lostCluster) restore(s *processes.Server, source string) {
	c.t.Helper()
	_, err := processes.Run(restoreArguments(s, source)...)
	require.NoError(c.t, err)
}

// pester keeps trying to create /app at each server until the test ends. That succeeds only in an empty or partial tree.
func (c *lostCluster) pester() {
	ctx, cancel := context.WithCancel(c.t.Context())
	var all sync.WaitGroup
	for _, address := range c.Addresses() {
		all.Go(func() {
			for ctx.Err() == nil {
				assert.Error(c.t, createOnce(ctx, address, "/app"), "a client has found a tree without /app")
				time.Sleep(20 * time.Millisecond) // only paces the attempts
			}
		})
	}
	c.t.Cleanup(func() {
		cancel()
		all.Wait()
	})
}

func createOnce(ctx context.Context, address, path string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	zk, err := client.Dial(ctx, client.Options{Servers: []string{address}})
	if err != nil {
		return err
	}
	defer zk.Close(ctx)
	_, err = zk.Create(ctx, path, nil, client.CreateOptions{})
	return err
}

// wantRecovered checks that all servers serve the old data with higher zxids, and that each of them votes.
func (c *lostCluster) wantRecovered() {
	c.t.Helper()
	c.StartAll()
	data, _, err := c.Connect(c.t).Get(c.t.Context(), "/app")
	require.NoError(c.t, err)
	require.Equal(c.t, "kept", string(data))
	require.Greater(c.t, c.LastZxid()>>32, c.lastZxid>>32+1000)
	if len(c.Servers) > 1 {
		leader := c.AwaitLeader()
		leader.Kill()
		c.AwaitLeader()
	}
}

func statusOf(s *processes.Server) string {
	out, _ := exec.Command(processes.Binary, "status", "-o", "json", s.Client).CombinedOutput() // it fails while there is a problem
	return string(out)
}

func TestRestoredServerAwaitsItsVoters(t *testing.T) {
	t.Parallel()
	c := loseCluster(t, processes.NewWith(t, 3, "read_only_mode = true\n"))
	c.pester()
	old, empty, restored := c.Servers[0], c.Servers[1], c.Servers[2]
	c.restore(restored, saved(empty))
	require.NoError(t, os.Rename(saved(old), old.Data))
	linesBefore := map[*processes.Server]int{}
	for _, s := range []*processes.Server{old, restored, empty} {
		linesBefore[s] = strings.Count(s.ReadLog(), "serving clients")
		c.Start(s)
	}

	processes.Eventually(t, "status names the old server", func() bool {
		status := statusOf(restored)
		return strings.Contains(status, "waiting for server 1 to start") && strings.Contains(status, "belongs to cluster")
	})
	for _, s := range []*processes.Server{restored, empty} {
		require.ErrorIs(t, createOnce(t.Context(), s.Client, "/too-early"), context.DeadlineExceeded)
		require.True(t, s.Running())
		require.Equal(t, linesBefore[s], strings.Count(s.ReadLog(), "serving clients"))
	}
	require.Contains(t, statusOf(restored), `"voters_missing"`)
	require.NotContains(t, statusOf(restored), `"no_leader"`)

	old.Kill()
	require.NoError(t, os.Rename(old.Data, saved(old)))
	c.StartAll()
	for _, s := range c.Servers {
		processes.Eventually(t, "the log says that the server serves clients", func() bool {
			return strings.Count(s.ReadLog(), "serving clients") > linesBefore[s]
		})
	}
	c.wantRecovered()
}

func TestRestoreForAnotherServer(t *testing.T) {
	t.Parallel()
	c := loseCluster(t, processes.New(t, 3))
	s := c.Servers[0]
	processes.Must(t, processes.Binary, "backup", "restore", "--data", s.Data, "--id", "2", c.backups)
	c.Start(s)
	s.Wait()
	require.Contains(t, s.LastLines(1), "was restored for server 2, but this is server 1")
}

func TestInterruptedRestoreKeepsTheServersDown(t *testing.T) {
	t.Parallel()
	c := loseCluster(t, processes.New(t, 3))
	c.pester()
	first := c.Servers[0]
	mark := filepath.Join(first.Data, "restoring")
	wantRefusal := func() {
		t.Helper()
		require.DirExists(t, mark)
		for _, s := range c.Servers {
			if s.Ended() {
				c.Start(s)
			}
		}
		first.Wait()
		require.Contains(t, first.LastLines(1), "to give the restore up")
	}

	_, err := processes.Run(restoreArguments(first, c.backups+"-mistyped")...)
	require.ErrorContains(t, err, "No server starts")
	wantRefusal()

	for _, reached := range []string{"restoring/data/identity", "restoring/data/starts", "meta", "identity"} {
		require.NoError(t, os.RemoveAll(filepath.Join(mark, "data")))
		restore, err := process.Start(exec.Command(processes.Binary, restoreArguments(first, c.backups)...), first.Log+".restore")
		require.NoError(t, err)
		for restore.Running() {
			if _, err := os.Stat(filepath.Join(first.Data, reached)); err == nil {
				restore.Kill()
			}
		}
		// If it was quicker than the kill, this is what a kill before its last step leaves.
		require.NoError(t, os.MkdirAll(mark, 0o700))
		wantRefusal()
	}

	c.restore(first, c.backups)
	c.wantRecovered()
}

// In containers, each server has 0.0.0.0 in its own line.
func TestRestoreWithZooCfg(t *testing.T) {
	t.Parallel()
	cluster := processes.Empty(t)
	for i, spec := range processes.Loopback(t, 3) {
		cluster.Add(i+1, spec)
	}
	logDir := func(s *processes.Server) string { return filepath.Join(s.Dir, "txlog") }
	for _, s := range cluster.Servers {
		lines := strings.Replace(processes.ServerLines(cluster.Servers...), fmt.Sprintf("%d=%s", s.ID, s.Host), fmt.Sprintf("%d=0.0.0.0", s.ID), 1)
		cluster.WriteZooCfg(s, fmt.Sprintf("dataDir=%s\ndataLogDir=%s\nclientPort=%d\n%s", s.Data, logDir(s), s.Ports[2], lines))
	}
	cluster.StartAll()
	c := loseCluster(t, cluster)
	c.pester()
	for _, s := range c.Servers {
		require.NoError(t, s.WriteMyID())
	}
	second := c.Servers[1]
	restore := []string{"backup", "restore", "--data", second.Data, "--zoocfg", second.ZooCfg, c.backups}

	_, err := processes.Run(restore...)
	require.ErrorContains(t, err, "there is data in "+logDir(second))
	require.NoDirExists(t, filepath.Join(second.Data, "restoring"))

	for _, s := range c.Servers {
		require.NoError(t, os.Rename(logDir(s), logDir(s)+".saved"))
	}
	_, err = processes.Run(restore...)
	require.NoError(t, err)
	require.FileExists(t, filepath.Join(second.Data, "mapped-logins"), "a new cluster's rights for Kerberos")
	c.wantRecovered()
	logs, err := filepath.Glob(filepath.Join(logDir(second), "zabkeeper", "log", "log.*"))
	require.NoError(t, err)
	require.NotEmpty(t, logs)
}

func TestRestoreOfASingleServer(t *testing.T) {
	t.Parallel()
	c := loseCluster(t, processes.New(t, 1))
	s := c.Servers[0]
	source := filepath.Join(s.Data, "saved-1")
	require.NoError(t, os.MkdirAll(filepath.Join(s.Data, "lost+found", "file"), 0o700))
	require.NoError(t, os.Symlink(t.TempDir(), filepath.Join(s.Data, "log")))
	require.NoError(t, os.Rename(saved(s), source))
	listSource := func() string {
		out, err := exec.Command("ls", "-lR", "--full-time", source).Output()
		require.NoError(t, err)
		return string(out)
	}
	before := listSource()

	_, err := processes.Run("backup", "restore", "--data", s.Data, source)
	require.ErrorContains(t, err, "--id")
	_, err = processes.Run(append(restoreArguments(s, source), "--dry-run")...)
	require.NoError(t, err)
	require.NoDirExists(t, filepath.Join(s.Data, "restoring"))

	c.restore(s, source)
	require.Equal(t, before, listSource())
	_, err = processes.Run(restoreArguments(s, source)...)
	require.ErrorContains(t, err, "there is data in")
	c.wantRecovered()

	// Not even a mark lets a restore replace what a server has used.
	s.Kill()
	require.NoError(t, os.Mkdir(filepath.Join(s.Data, "restoring"), 0o700))
	_, err = processes.Run(restoreArguments(s, source)...)
	require.ErrorContains(t, err, "there is data in")
}

// Clients have seen zxids even if they have left no znode.
func TestRestoredEmptyTreeKeepsItsZxids(t *testing.T) {
	t.Parallel()
	source := processes.New(t, 1)
	source.Connect(t)
	backups := t.TempDir()
	processes.Must(t, processes.Binary, "backup", "create", backups, source.Addresses()[0])
	c := processes.Prepare(t, processes.Loopback(t, 3), "")
	_, err := processes.Run(restoreArguments(c.Servers[0], backups)...)
	require.NoError(t, err)
	c.StartAll()
	require.Greater(t, c.LastZxid()>>32, uint64(1000))
}

func TestRestoreOfALongValue(t *testing.T) {
	t.Parallel()
	const frameBytes = 4 << 20
	cluster := processes.NewWith(t, 1, fmt.Sprintf("frame_bytes_max = %d\n", frameBytes))
	zk, err := client.Dial(t.Context(), client.Options{Servers: cluster.Addresses(), FrameBytesMax: frameBytes})
	require.NoError(t, err)
	_, err = zk.Create(t.Context(), "/long", make([]byte, frameBytes/2), client.CreateOptions{})
	require.NoError(t, err)
	require.NoError(t, zk.Close(t.Context()))

	c := loseCluster(t, cluster)
	c.restore(c.Servers[0], c.backups)
	c.wantRecovered()
	data, _, err := c.Connect(t).Get(t.Context(), "/long")
	require.NoError(t, err)
	require.Len(t, data, frameBytes/2)
}

// The restore of root must not lock out the server's user.
func TestRestoreWithAStrictUmask(t *testing.T) {
	t.Parallel()
	c := loseCluster(t, processes.New(t, 1))
	dir := t.TempDir()
	data, logs := filepath.Join(dir, "disk1", "data"), filepath.Join(dir, "disk2", "logs")
	zooCfg := filepath.Join(dir, "zoo.cfg")
	require.NoError(t, os.WriteFile(zooCfg, fmt.Appendf(nil, "dataDir=%s\ndataLogDir=%s\nclientPort=2181\n", data, logs), 0o600))

	processes.Must(t, "sh", "-c", `umask 077; exec "$@"`, "sh", processes.Binary, "backup", "restore", "--data", data, "--zoocfg", zooCfg, c.backups)
	for _, created := range []string{filepath.Dir(data), filepath.Dir(logs), logs} {
		info, err := os.Stat(created)
		require.NoError(t, err)
		require.Equal(t, os.FileMode(0o755), info.Mode().Perm(), created)
	}
}
