package migration

import (
	"bufio"
	"io"
	"math/rand/v2"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/testkit/storetest"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func run(t *testing.T, args ...string) string {
	t.Helper()
	out, err := processes.Run(args...)
	require.NoError(t, err)
	return strings.TrimSpace(out)
}

// TestBackup makes a backup under load and restores it elsewhere, and takes a cluster back to
// the time between two writes.
func TestBackup(t *testing.T) {
	t.Parallel()
	cluster := newCluster(t)
	session := connect(t, cluster.Addresses()...)
	fill(t, session, 5000)
	_, err := session.Create(t.Context(), "/session", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)
	folder := t.TempDir()
	made := run(t, "backup", "create", folder, cluster.Addresses()[0])
	t.Log(made)
	backupDir, _, _ := strings.Cut(made, " ")
	t.Log(run(t, "backup", "verify", backupDir))
	if list := run(t, "backup", "list", folder); !strings.Contains(list, backupDir) {
		t.Errorf("the list lacks %s:\n%s", backupDir, list)
	}

	other := newCluster(t)
	t.Log(run(t, "backup", "restore", "--wait", "0", backupDir, other.Addresses()[0]))
	restored := connect(t, other.Addresses()...)
	if _, ok, err := restored.Exists(t.Context(), "/session"); ok || err != nil {
		t.Errorf("an ephemeral node has outlived its session: %v", err)
	}
	if _, ok, err := restored.Exists(t.Context(), "/data/0004999"); !ok || err != nil {
		t.Errorf("the last write before the backup is missing: %v", err)
	}
	require.NoError(t, session.Delete(t.Context(), "/session", client.AnyVersion))

	_, err = session.Create(t.Context(), "/first", nil, client.CreateOptions{})
	require.NoError(t, err)
	time.Sleep(20 * time.Millisecond) // the times of transactions are in ms
	between := time.Now().Format(time.RFC3339Nano)
	time.Sleep(20 * time.Millisecond)
	_, err = session.Create(t.Context(), "/second", nil, client.CreateOptions{})
	require.NoError(t, err)
	leader := cluster.AwaitLeader()
	if out, err := processes.Run("backup", "restore", "--at", between, leader.Data, cluster.Addresses()[0]); err == nil {
		t.Errorf("a cluster in use was replaced without a word: %s", out)
	}
	t.Log(run(t, "backup", "restore", "--replace", "--at", between, leader.Data, cluster.Addresses()[0]))
	session = connect(t, cluster.Addresses()...)
	if _, ok, err := session.Exists(t.Context(), "/first"); !ok || err != nil {
		t.Errorf("the first write is gone: %v", err)
	}
	if _, ok, err := session.Exists(t.Context(), "/second"); ok || err != nil {
		t.Errorf("the second write is there: %v", err)
	}
	_, err = session.Create(t.Context(), "/third", nil, client.CreateOptions{})
	assert.NoError(t, err)
	folder = t.TempDir() // a folder holds one backup a second
	if own := run(t, "backup", "create", "--data", leader.Data, folder); !strings.Contains(own, filepath.Base(folder)) {
		t.Errorf("a backup of a data directory: %s", own)
	}
}

// TestContinuousBackup archives transactions while further snapshots are added, and restores the
// state between two writes into another cluster.
func TestContinuousBackup(t *testing.T) {
	t.Parallel()
	c := newCluster(t)
	session := connect(t, c.Addresses()...)
	fill(t, session, 1000)
	folder := t.TempDir()
	command := exec.Command(processes.Binary, "backup", "create", "--continuous", "--every", "2s", folder, c.Addresses()[0])
	command.Stderr = os.Stderr
	require.NoError(t, command.Start())
	defer command.Process.Kill() // usually it has ended
	awaitBackups := func(n int) {
		processes.Eventually(t, "there are enough backups", func() bool {
			list, _ := processes.Run("backup", "list", folder)
			return strings.Count(list, folder) >= n
		})
	}
	create := func(path string) {
		_, err := session.Create(t.Context(), path, nil, client.CreateOptions{})
		require.NoError(t, err)
	}
	awaitBackups(2)
	create("/first")
	time.Sleep(20 * time.Millisecond) // the times of transactions are in ms
	between := time.Now().Format(time.RFC3339Nano)
	time.Sleep(20 * time.Millisecond)
	create("/second")
	awaitBackups(4)
	create("/last")
	require.NoError(t, command.Process.Signal(syscall.SIGTERM))
	if err := command.Wait(); err != nil {
		t.Errorf("the backup did not end in order: %v", err)
	}

	other := newCluster(t)
	restored := func(at ...string) string {
		t.Log(run(t, append([]string{"backup", "restore", "--replace", folder, other.Addresses()[0]}, at...)...))
		names, err := connect(t, other.Addresses()...).Children(t.Context(), "/")
		require.NoError(t, err)
		slices.Sort(names)
		return strings.Join(names, " ")
	}
	if got := restored("--at", between); got != "data first zookeeper" {
		t.Errorf("between two writes, the cluster had %s", got)
	}
	if got := restored(); got != "data first last second zookeeper" {
		t.Errorf("in the end, the cluster had %s", got)
	}
}

// TestTheWayBack: a ZooKeeper starts from a backup and has the same zxids, times and versions.
func TestTheWayBack(t *testing.T) {
	t.Parallel()
	processes.Need(t, "ZooKeeper", compatibility.ZooKeeperInstalled())
	cluster := newCluster(t)
	session := connect(t, cluster.Addresses()...)
	change(t, rand.New(rand.NewPCG(5, 5)), session, 2000)
	paths, err := session.GetEphemerals(t.Context(), "/")
	require.NoError(t, err)
	for _, path := range paths { // the session is ours, and does not survive the export
		require.NoError(t, session.Delete(t.Context(), path, client.AnyVersion))
	}
	backupDir, _, _ := strings.Cut(run(t, "backup", "create", t.TempDir(), cluster.Addresses()[0]), " ")
	dir := t.TempDir()
	run(t, "backup", "zookeeper", backupDir, filepath.Join(dir, "data"))
	old, err := compatibility.StartZooKeeper(dir, processes.FreePorts(t, 1)[0], compatibility.Configuration{})
	require.NoError(t, err)
	t.Cleanup(old.Kill)
	checkSameTrees(t, session, connect(t, old.Address))
}

// TestBackupLeavesNothing looks at the tree after a backup, and after one that was killed.
func TestBackupLeavesNothing(t *testing.T) {
	t.Parallel()
	cluster := processes.New(t, 1)
	cluster.StartAll()
	k := cluster.Connect(t)
	left := func() []string {
		names, err := k.Children(t.Context(), "/zookeeper/config")
		require.NoError(t, err)
		return names
	}
	folder := t.TempDir()
	run(t, "backup", "create", folder, cluster.Addresses()[0])
	if names := left(); len(names) > 0 {
		t.Errorf("a backup has left %v", names)
	}
	command := exec.Command(processes.Binary, "backup", "create", "--continuous", folder, cluster.Addresses()[0])
	require.NoError(t, command.Start())
	processes.Eventually(t, "the backup has its lease", func() bool { return len(left()) > 0 })
	_ = command.Process.Kill()
	_ = command.Wait() // it was killed
	processes.Eventually(t, "nothing is left", func() bool { return len(left()) == 0 })
}

// TestBackupInAFailingStore makes continuous backups while the store refuses deletions and then fails, and restores the
// state after each write.
func TestBackupInAFailingStore(t *testing.T) {
	store := storetest.Start(t)
	cluster := processes.New(t, 1)
	cluster.StartAll()
	session := cluster.Connect(t)
	command := exec.Command(processes.Binary, "backup", "create", "--continuous", "--every", "2s", "--keep", "1", "s3://backups/test",
		cluster.Addresses()[0])
	output, err := command.StderrPipe()
	require.NoError(t, err)
	store.Fail(storetest.NoDeletions)
	require.NoError(t, command.Start())
	defer command.Process.Kill() // usually it has ended
	lines := bufio.NewScanner(output)
	await := func(text string) {
		for lines.Scan() {
			if t.Log(lines.Text()); strings.Contains(lines.Text(), text) {
				return
			}
		}
		t.Fatalf("the backup ended, and did not say %q", text)
	}
	type state struct {
		at      string
		version int32
	}
	var states []state // one for each time; several writes can have the same time
	write := func() {
		stat, err := session.Set(t.Context(), "/", nil, client.AnyVersion)
		require.NoError(t, err)
		at := time.UnixMilli(stat.Mtime).UTC().Format(time.RFC3339Nano)
		if n := len(states); n > 0 && states[n-1].at == at {
			states = states[:n-1]
		}
		states = append(states, state{at, stat.Version})
	}
	await("old backups were not deleted")
	write()
	store.Fail(storetest.Error(http.StatusServiceUnavailable, "SlowDown"))
	write()
	await("trying again")
	write()
	store.Fail(storetest.NoDeletions)
	await("works again")
	write()
	require.NoError(t, command.Process.Signal(syscall.SIGTERM))
	go io.Copy(io.Discard, output)
	if err := command.Wait(); err != nil {
		t.Errorf("the backup did not end in order: %v", err)
	}
	for _, s := range states {
		run(t, "backup", "restore", "--replace", "--at", s.at, "s3://backups/test", cluster.Addresses()[0])
		if stat, _, err := cluster.Connect(t).Exists(t.Context(), "/"); err != nil || stat.Version != s.version {
			t.Errorf("as of %s, the version is %d, want %d: %v", s.at, stat.Version, s.version, err)
		}
	}
	if len(store.Replaced) > 0 {
		t.Errorf("objects were sent twice: %v", store.Replaced)
	}
}
