package operating

import (
	"crypto/rand"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// meter counts the bytes in one direction of a relay. Beyond its limit, it holds them back until it is opened, or the test ends.
type meter struct {
	t     *testing.T
	bytes atomic.Int64
	limit int64
	open  chan struct{}
}

func (m *meter) Write(p []byte) (int, error) {
	if m.bytes.Add(int64(len(p))) > m.limit {
		select {
		case <-m.open:
		case <-m.t.Context().Done():
			return 0, io.EOF
		}
	}
	return len(p), nil
}

const noLimit = 1 << 60

// meteredRelay returns the address of a relay to a server, and the meters of its requests and its replies.
func meteredRelay(t *testing.T, target string, upMax, downMax int64) (address string, up, down *meter) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { _ = listener.Close() })
	up, down = &meter{t: t, limit: upMax}, &meter{t: t, limit: downMax, open: make(chan struct{})}
	pass := func(to, from net.Conn, m *meter) {
		_, _ = io.Copy(io.MultiWriter(m, to), from)
		_ = to.Close()
	}
	go func() {
		for near, err := listener.Accept(); err == nil; near, err = listener.Accept() {
			if far, err := net.Dial("tcp", target); assert.NoError(t, err) {
				go pass(far, near, up)
				go pass(near, far, down)
			}
		}
	}()
	return listener.Addr().String(), up, down
}

// killAtLimit kills a command once a meter holds it up. It returns the command's output, and checks that it leaves no file.
func killAtLimit(t *testing.T, m *meter, args ...string) string {
	dir, log := t.TempDir(), filepath.Join(t.TempDir(), "log")
	cmd := exec.Command(processes.Binary, args...)
	cmd.Dir, cmd.Env = dir, append(os.Environ(), "TMPDIR="+dir, "HOME="+dir, "XDG_CACHE_HOME="+dir, "XDG_STATE_HOME="+dir)
	p, err := process.Start(cmd, log)
	require.NoError(t, err)
	defer p.Kill()
	processes.Eventually(t, "the command is held up", func() bool { return m.bytes.Load() > m.limit || p.Ended() })
	require.False(t, p.Ended(), p.LogTail())
	p.Kill()
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
	output, err := os.ReadFile(log)
	require.NoError(t, err)
	return string(output)
}

func newSiteWith(t *testing.T, size int, settings string) *site {
	s := &site{t: t, dir: t.TempDir(), Cluster: processes.NewWith(t, size, settings)}
	s.backups = filepath.Join(s.dir, "backups")
	s.StartAll()
	return s
}

const (
	pastLogin = "digest:super:test"
	pastSuper = "super_digest = \"super:D/InIHSb7yEEbrWz8b9l71RjZJU=\"\n"
)

func TestHistoryFetchesOnlyWhatItsRangeNeeds(t *testing.T) {
	t.Parallel()
	const segmentBytes = 2 << 20
	s := newSiteWith(t, 1, fmt.Sprintf("%ssegment_bytes = %d\nsnapshot_bytes = 1048576\nsnapshots_kept = 8\n", pastSuper, segmentBytes))
	zk, value := s.Connect(t), make([]byte, 20_000)
	replaceLog := func() {
		for range 1000 {
			rand.Read(value)
			_, err := zk.Put(t.Context(), "/bulk", value, client.CreateOptions{})
			require.NoError(t, err)
		}
	}
	replaceLog()
	// --since is inclusive. The first call waits until the clock has left the millisecond of the last write.
	s.now()
	since := s.now()
	s.runCommand("create", "/recent")

	address, _, down := meteredRelay(t, s.Addresses()[0], noLimit, noLimit)
	out := s.run("history", "--server", address, "--auth", pastLogin, "--since", since)
	require.Contains(t, out, `path="/recent"`)
	require.NotContains(t, out, "/bulk")
	require.Less(t, down.bytes.Load(), int64(segmentBytes), "the snapshot is small")

	all, err := exec.Command(processes.Binary, "history", "--server", address, "--auth", pastLogin, "--path", "/bulk").CombinedOutput()
	require.NoError(t, err, "%s", all)
	require.Contains(t, string(all), "it begins only at")
	require.Greater(t, down.bytes.Load(), int64(2*segmentBytes))

	address, _, down = meteredRelay(t, s.Addresses()[0], noLimit, segmentBytes)
	killAtLimit(t, down, "history", "--server", address, "--auth", pastLogin, "--path", "/bulk")

	address, _, down = meteredRelay(t, s.Addresses()[0], noLimit, segmentBytes)
	log := background(t, "history", "--server", address, "--auth", pastLogin, "--path", "/")
	processes.Eventually(t, "the link is stuck", func() bool { return down.bytes.Load() > down.limit })
	_, stuckAt, err := zk.Get(t.Context(), "/bulk")
	require.NoError(t, err)
	replaceLog()
	close(down.open) // on a slow machine, the command has turned to the server's own address by now
	processes.Eventually(t, "the history goes on from a later snapshot", func() bool {
		writes := regexp.MustCompile(`path="/bulk" .*zxid=(0x\w+) `).FindAllStringSubmatch(log(), -1)
		if writes == nil {
			return false
		}
		last, err := strconv.ParseInt(writes[len(writes)-1][1], 0, 64)
		return err == nil && last > stuckAt.Mzxid
	})
	require.Contains(t, log(), "warning: transactions are missing")
}

// TestKilledUndoIsFinished: the deleteall has snapshots between its batches.
func TestKilledUndoIsFinished(t *testing.T) {
	t.Parallel()
	s := newSiteWith(t, 3, pastSuper+"snapshot_count = 20\nsnapshots_kept = 100\n")
	zk := s.Connect(t)
	require.NoError(t, zk.AddAuth(t.Context(), "digest", []byte("app:secret")))
	var ops client.Ops
	ops.Create("/app", nil, client.CreateOptions{ACL: client.CreatorACL()})
	for i := range 5000 {
		ops.Create(fmt.Sprint("/app/n", i), fmt.Append(nil, i), client.CreateOptions{ACL: client.CreatorACL()})
	}
	_, err := zk.Multi(t.Context(), &ops)
	require.NoError(t, err)
	before := s.runCommand("export", "/app", "--auth", pastLogin)
	_, err = zk.DeleteAll(t.Context(), "/app", 100)
	require.NoError(t, err)

	address, up, _ := meteredRelay(t, s.Addresses()[0], 100_000, noLimit)
	out := killAtLimit(t, up, "undo", "--yes", "--server", address, "--auth", pastLogin, "/app")
	require.Contains(t, out, "deletion of 5001 znodes")
	require.Contains(t, out, "digest:app")
	require.NotContains(t, out, pastLogin)
	stat, found, err := zk.Exists(t.Context(), "/app")
	require.NoError(t, err)
	require.True(t, found && stat.NumChildren < 5000, stat)

	line := regexp.MustCompile(`finish it with: zabkeeper (.*)`).FindStringSubmatch(out)[1]
	line = strings.NewReplacer(`"`+address+`"`, s.Addresses()[0], "LOGIN", pastLogin).Replace(line)
	s.run(strings.Fields(line)...)
	require.Equal(t, before, s.runCommand("export", "/app", "--auth", pastLogin))
	require.Contains(t, s.runCommand("undo", "--yes", "/app"), "already been undone")
}

func TestUndoReadsContinuousBackups(t *testing.T) {
	t.Parallel()
	s := newSite(t, 1)
	log := background(t, "backup", "create", "--continuous", "--every", "1s", "--keep", "100", s.backups, s.Addresses()[0])
	awaitAnotherBackup := func() {
		had := strings.Count(log(), "up to")
		processes.Eventually(t, "there is another backup", func() bool {
			s.runCommand("put", "/elsewhere", time.Now().String())
			return strings.Count(log(), "up to") > had+1
		})
	}
	s.runCommand("create", "-p", "/app/config", "blue")
	awaitAnotherBackup()
	s.runCommand("deleteall", "/app")
	awaitAnotherBackup()
	s.runCommand("undo", "--yes", "/app", s.backups)
	require.Equal(t, "blue", strings.TrimSpace(s.runCommand("get", "/app/config")))
	awaitAnotherBackup()
	require.Contains(t, s.runCommand("undo", "--yes", "/app", s.backups), "already been undone")
}
