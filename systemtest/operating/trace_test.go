package operating

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// watcher is a running 'zabkeeper trace'. Both of its outputs go to one file.
type watcher struct {
	*process.Process
	t    *testing.T
	file string
}

// traced is a line of 'zabkeeper trace -o json'.
type traced struct {
	Time       time.Time
	From, To   int
	Message    string
	Zxid       string
	Operations []struct{ Op, Path, Zxid string }
	Missed     int
}

// startTrace returns when the servers record.
func startTrace(t *testing.T, args ...string) *watcher {
	t.Helper()
	w := &watcher{t: t, file: filepath.Join(t.TempDir(), "trace")}
	var err error
	w.Process, err = process.Start(exec.Command(processes.Binary, append([]string{"trace"}, args...)...), w.file)
	require.NoError(t, err)
	t.Cleanup(func() {
		w.Kill()
		if t.Failed() {
			t.Log(w.LogTail())
		}
	})
	w.await("tracing server")
	return w
}

func (w *watcher) text() string {
	text, err := os.ReadFile(w.file)
	require.NoError(w.t, err)
	return string(text)
}

func (w *watcher) await(text string) {
	w.t.Helper()
	processes.Eventually(w.t, "the trace has "+text, func() bool { return strings.Contains(w.text(), text) })
}

// end stops the watcher, which prints the rest, and returns its lines of JSON.
func (w *watcher) end() (lines []traced) {
	w.Signal(syscall.SIGTERM)
	w.Wait()
	for text := range strings.Lines(w.text()) {
		if strings.HasPrefix(text, "{") {
			var line traced
			require.NoError(w.t, json.Unmarshal([]byte(text), &line))
			lines = append(lines, line)
		}
	}
	return lines
}

// step describes a message that a trace must have. Zero fields match all messages.
type step struct {
	message  string
	from, to int
	zxid     string
}

func (s step) matches(m traced) bool {
	if s.from != 0 && s.from != m.From || s.to != 0 && s.to != m.To {
		return false
	}
	return s.message == m.Message && (s.zxid == "" || s.zxid == m.Zxid)
}

func requireInOrder(t *testing.T, lines []traced, steps ...step) {
	t.Helper()
	for _, s := range steps {
		i := slices.IndexFunc(lines, s.matches)
		require.GreaterOrEqual(t, i, 0, "%+v is missing, or comes too early", s)
		lines = lines[i+1:]
	}
}

func count(lines []traced, s step) (n int) {
	for _, line := range lines {
		if s.matches(line) {
			n++
		}
	}
	return n
}

// zxidInHistory returns the zxid that 'zabkeeper history' prints for the first write to a path.
func zxidInHistory(t *testing.T, c *processes.Cluster, s *processes.Server, path string) (found string) {
	t.Helper()
	processes.Eventually(t, "the history has "+path, func() bool {
		return slices.ContainsFunc(c.History(s, "-ojson"), func(text string) bool {
			var entry struct{ Path, Zxid string }
			require.NoError(t, json.Unmarshal([]byte(text), &entry))
			found = entry.Zxid
			return entry.Path == path
		})
	})
	return found
}

// TestTrace follows a write, a kill and a return. The command knows only the server that is killed.
func TestTrace(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 3)
	leader, follower := c.AwaitLeader(), c.Followers()[0]
	k := processes.Connect(t, client.Options{Servers: []string{follower.Client}})
	require.NoError(t, k.AddAuth(t.Context(), "digest", []byte("secret-user:secret-password")))
	create := func(path string) {
		_, err := k.Create(t.Context(), path, []byte("secret-value"), client.CreateOptions{ACL: client.CreatorACL()})
		require.NoError(t, err)
	}
	w := startTrace(t, "-o", "json", leader.Client)

	create("/before")
	c.Settle()
	before := zxidInHistory(t, c, follower, "/before")
	w.await(`"message":"transaction_commit","zxid":"` + before)
	w.await(fmt.Sprintf(`"from":%d,"to":%d,"message":"transaction_acknowledge","zxid":"%s"`, follower.ID, leader.ID, before))
	leader.Kill()
	w.await(fmt.Sprintf("server %d: no answer", leader.ID))
	successor := c.AwaitLeader()
	create("/after")
	c.Start(leader)
	c.AwaitServing(leader)
	after := zxidInHistory(t, c, follower, "/after")
	w.await(fmt.Sprintf("tracing server %d\n", leader.ID))
	lines := w.end()

	write := []step{
		{"transaction_request", follower.ID, leader.ID, ""},
		{"transaction_proposal", leader.ID, 0, before},
		{"transaction_acknowledge", 0, leader.ID, before},
		{"transaction_commit", leader.ID, 0, before},
	}
	failover := []step{
		{"election", successor.ID, 0, ""},
		{"lower_id", 0, successor.ID, ""},
		{"coordinator", successor.ID, 0, ""},
		{"follower_info", 0, successor.ID, ""},
		{"new_epoch", successor.ID, 0, ""},
		{"ack_epoch", 0, successor.ID, ""},
		{"transaction_proposal", successor.ID, 0, after},
	}
	recovery := []step{
		{"follower_info", leader.ID, successor.ID, ""},
		{"new_epoch", successor.ID, leader.ID, ""},
		{"ack_epoch", leader.ID, successor.ID, ""},
		{"transaction_proposal", successor.ID, leader.ID, after},
		{"up_to_date", successor.ID, leader.ID, ""},
	}
	requireInOrder(t, lines, slices.Concat(write, failover, recovery)...)
	require.Equal(t, 1, count(lines, step{"transaction_proposal", leader.ID, follower.ID, before}))
	require.Equal(t, 1, count(lines, step{"transaction_acknowledge", follower.ID, leader.ID, before}))
	require.NotZero(t, lines[0].Time)
	require.Contains(t, w.text(), `{"op":"create","path":"/before","zxid":"`+before+`"}`)
	require.NotContains(t, w.text(), "secret")
	require.NotContains(t, w.text(), "missed")
}

func TestTraceOfIdleServers(t *testing.T) {
	t.Parallel()
	c := processes.New(t, 3)
	processes.Connect(t, client.Options{Servers: []string{c.Followers()[0].Client}})
	c.Settle()
	usual := startTrace(t, "-o", "json", c.Servers[0].Client)
	all := startTrace(t, "--heartbeats", c.Servers[0].Client)
	for _, name := range []string{"heartbeat", "ping", "pong", "session_touch", "digest_report"} {
		all.await(" " + name + "\n")
	}
	require.Empty(t, usual.end())
}

func TestTraceWithoutALeader(t *testing.T) {
	t.Parallel()
	c := processes.NewWith(t, 3, timeouts.Real)
	last := c.Followers()[0]
	others := slices.DeleteFunc(slices.Clone(c.Servers), func(s *processes.Server) bool { return s == last })
	processes.KillTogether(others...)
	w := startTrace(t, "-o", "json", last.Client)
	c.Start(others[0])
	w.await(`"coordinator"`)
	w.await(`"up_to_date"`)
	require.NotContains(t, w.text(), fmt.Sprintf(`"to":%d`, others[1].ID), "nothing is sent to a server that is down")

	processes.KillTogether(last, others[0])
	w.await("keeps trying")
	c.Start(last)
	c.Start(others[1])
	processes.Eventually(t, "the trace continues", func() bool {
		_, rest, _ := strings.Cut(w.text(), "keeps trying")
		return strings.Contains(rest, "tracing server")
	})
}

// Writes go on while a watcher is frozen. Afterwards it shows or counts each of their proposals.
func TestTraceThatIsStalled(t *testing.T) {
	t.Parallel()
	const writes = 1000
	c := processes.New(t, 3)
	leader := c.AwaitLeader()
	k := processes.Connect(t, client.Options{Servers: []string{leader.Client}})
	path := "/" + strings.Repeat("long", 50)
	_, err := k.Create(t.Context(), path, nil, client.CreateOptions{})
	require.NoError(t, err)
	c.Settle()
	w := startTrace(t, "-o", "json", leader.Client)
	startTrace(t, leader.Client) // servers stop recording after 30 s without a watcher, and the writes may take longer
	w.Signal(syscall.SIGSTOP)
	steps := new(client.Ops)
	for range 8 { // so that fewer writes fill the buffer
		steps.Set(path, nil, -1)
	}
	for range writes {
		_, err := k.Multi(t.Context(), steps)
		require.NoError(t, err)
	}
	c.Settle()
	w.Signal(syscall.SIGCONT)
	w.await(fmt.Sprintf(`"message":"transaction_commit","zxid":"0x%x"`, c.LastZxid()))
	lines := w.end()
	missed := 0
	for _, line := range lines {
		missed += line.Missed
	}
	shown := count(lines, step{message: "transaction_proposal"})
	require.Positive(t, shown)
	require.Contains(t, w.text(), `{"op":"setData","path":"`+path[:200]+`…","multi":true,`)
	require.Less(t, shown, 2*writes)
	require.GreaterOrEqual(t, shown+missed, 2*writes)
}

func TestTraceOfASecuredCluster(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	table := filepath.Join(dir, "nodes")
	require.NoError(t, os.WriteFile(table, []byte("1 127.0.0.1 7101 7201 2181\n"), 0o600))
	processes.Must(t, processes.Binary, "cert", "--nodes", table, "--dir", dir)
	ca := filepath.Join(dir, "ca.pem")
	settings := fmt.Sprintf("operators = []\nsuper_digest = %q\n[tls]\nrequired = true\nclients = \"need\"\ncertificate = %q\ntrusted = %q\n",
		superDigest, filepath.Join(dir, "server-1.pem"), ca)
	c := processes.Prepare(t, processes.Loopback(t, 3), settings)
	for _, s := range c.Servers {
		c.Start(s)
	}
	secured := []string{"--server", c.Servers[0].Client, "--ca", ca, "--cert", filepath.Join(dir, "client.pem")}
	run := func(args ...string) (string, error) { return processes.Run(slices.Concat(args, secured)...) }
	processes.Eventually(t, "the cluster serves", func() bool { _, err := run("ls", "/"); return err == nil })

	out, err := processes.Run("trace", c.Servers[0].Client)
	require.Error(t, err)
	require.Contains(t, out, "accepts only TLS")
	out, err = run("trace")
	require.Error(t, err)
	require.Contains(t, out, "only operators may trace")

	w := startTrace(t, slices.Concat(secured, []string{"--auth", "digest:" + compatibility.SuperPassword})...)
	_, err = run("create", "/to do\u202e")
	require.NoError(t, err)
	w.await(`transaction_proposal     create "/to do\u202e"` + "\n")
}
