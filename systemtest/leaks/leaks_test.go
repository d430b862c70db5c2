// Package leaks tests that clients which leak znodes, watches and sessions harm neither servers nor other clients.
package leaks

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var duration = flag.Duration("leak", 0, "how long clients leak, at every server; by default at one, until all are refused")

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

const znodesFrom, watchesFrom, sessionsFrom = "127.0.0.2", "127.0.0.3", "127.0.0.4"

func TestLeaks(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs Linux, for ulimit -d and further addresses on loopback")
	}
	specs := processes.Loopback(t, 3)
	metrics := processes.FreePorts(t, len(specs))
	for i := range specs { // a server that takes more than 256 MiB dies, as in a container; Go maps 68 MiB that it does not use
		specs[i].Settings = fmt.Sprintf("http_address = '127.0.0.1:%d'\n", metrics[i])
		specs[i].Command = []string{"sh", "-c", `ulimit -d $(((256 + 68) * 1024)) && exec "$@"`, "sh"}
	}
	settings := timeouts.Real + "max_client_connections = 0\n"
	if *duration == 0 {
		settings += "sessions_bytes_max = 3000000\n" // thousands of sessions take long on a busy machine
	}
	cluster := processes.Prepare(t, specs, settings)
	cluster.StartAll()
	if log := cluster.Servers[0].ReadLog(); !strings.Contains(log, `"memory_mb":256,`) {
		t.Fatalf("the server does not know that it has 256 MiB:\n%s", log)
	}
	var bystanders []*client.Client
	for _, s := range cluster.Servers {
		bystanders = append(bystanders, processes.Connect(t, client.Options{Servers: []string{s.Client}, SessionTimeout: 40 * time.Second}))
	}
	for _, path := range []string{"/app", "/app/jobs", "/others"} {
		_, err := bystanders[0].Create(t.Context(), path, nil, client.CreateOptions{})
		require.NoError(t, err)
	}
	first := cluster.Followers()[0]
	leakers := []*leaker{leakZnodes(znodesFrom, first.Client, 20_000), leakWatches(watchesFrom, first.Client), leakSessions(sessionsFrom, first.Client)}
	for _, s := range cluster.Servers {
		if s != first && *duration > 0 {
			leakers = append(leakers, leakZnodes(znodesFrom, s.Client, 900), leakWatches(watchesFrom, s.Client), leakSessions(sessionsFrom, s.Client))
		}
	}

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	defer running.Wait()
	defer stop()
	var stopLeaking atomic.Bool
	for _, l := range leakers {
		running.Go(func() { l.run(ctx, &stopLeaking) })
	}
	work := func() {
		for i, s := range cluster.Servers {
			if !s.Running() {
				t.Fatalf("server %d has ended", s.ID)
			}
			err := useLock(ctx, bystanders[i], fmt.Sprint("/others/", i))
			if err != nil && !errors.Is(err, client.ErrConnectionLoss) { // a busy machine can cause elections
				t.Fatalf("a client of server %d that leaks nothing: %v", s.ID, err)
			}
		}
	}
	began := time.Now()
	for slices.ContainsFunc(leakers, func(l *leaker) bool { return l.refused.Load() == 0 }) || time.Since(began) < *duration {
		if time.Since(began) > *duration+3*time.Minute {
			t.Fatal("a leak was never refused")
		}
		work()
		pause(ctx)
	}
	work()
	for _, words := range []string{`"largest_subtree":"/app/jobs"`, `"largest_client":"` + watchesFrom, `"largest_client":"` + sessionsFrom,
		"a write was refused", "a watch was refused", "a new session was refused"} {
		processes.Eventually(t, "the log has "+words, func() bool { return strings.Contains(first.ReadLog(), words) })
	}
	processes.Eventually(t, "the metric for the alert names only the top-level znode", func() bool {
		return nearLimit.MatchString(scrape(metrics[first.ID-1]))
	})
	for _, l := range leakers {
		t.Logf("%s at %s: refused %d times", l.what, l.server, l.refused.Load())
	}

	subtree, watcher, opener := findCauses(t, first.Client)
	stopLeaking.Store(true) // a client that keeps running would leak again, until it is slowed or repaired
	running.Wait()
	runOperatorCommand(t, "deleteall", "--server", first.Client, subtree)
	for _, address := range []string{watcher, opener} {
		if out := runOperatorCommand(t, "top", "end", address, first.Client); !endedSome.MatchString(out) {
			t.Errorf("top end %s: %s", address, out)
		}
	}
	for _, port := range metrics {
		processes.Eventually(t, "no part of the state is near its limit", func() bool {
			text := scrape(port)
			return strings.Contains(text, "state_bytes") && !strings.Contains(text, "state_near_limit")
		})
	}
	runOperatorCommand(t, "create", "--server", first.Client, "/app/room", strings.Repeat("x", 50_000))
	work()
	for _, s := range cluster.Servers {
		status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", s.PID()))
		t.Logf("server %d: at most %s resident", s.ID, strings.TrimSpace(client.Line(string(status), "VmHWM:")))
	}
}

// findCauses reads all three causes from one command's output.
func findCauses(t *testing.T, server string) (subtree, watcher, opener string) {
	t.Helper()
	var report top.Report
	out := runOperatorCommand(t, "top", server, "--once", "-o", "json", "--timeout", "30s")
	if err := json.Unmarshal([]byte(out), &report); err != nil || len(report.Addresses) == 0 {
		t.Fatalf("%v: %s", err, out)
	}
	for _, r := range report.Subtrees {
		if r.Stored > report.Subtrees[0].Stored/2 && len(r.Path) > len(subtree) {
			subtree = r.Path
		}
	}
	watcher = slices.MaxFunc(report.Addresses, func(a, b top.Row) int { return cmp.Compare(a.Watches, b.Watches) }).Address
	opener = slices.MaxFunc(report.Addresses, func(a, b top.Row) int { return cmp.Compare(a.Sessions, b.Sessions) }).Address
	if subtree != "/app/jobs" || watcher != watchesFrom || opener != sessionsFrom {
		t.Fatalf("top blames %s, %s and %s:\n%s", subtree, watcher, opener, out)
	}
	return subtree, watcher, opener
}

var endedSome = regexp.MustCompile(`Ended [1-9]`)

var nearLimit = regexp.MustCompile(`state_near_limit\{client="(hidden)?",key="tree",subtree="/app"\}`)

func scrape(port int) string {
	resp, err := (&http.Client{Timeout: time.Minute}).Get(fmt.Sprintf("http://127.0.0.1:%d/metrics", port)) //nolint:noctx // it has a timeout
	if err != nil {
		return ""
	}
	defer resp.Body.Close()
	text, _ := io.ReadAll(resp.Body)
	return string(text)
}

// useLock does what a lock does: it creates an ephemeral znode, watches it, and deletes it. It fails if the session has ended.
func useLock(ctx context.Context, session *client.Client, prefix string) error {
	ctx, cancel := context.WithTimeout(ctx, time.Minute)
	defer cancel()
	path, err := session.Create(ctx, prefix, nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
	if err != nil {
		return err
	}
	_, _, events, err := session.GetW(ctx, path)
	if err != nil {
		return err
	}
	if err := session.Delete(ctx, path, -1); err != nil {
		return err
	}
	select {
	case <-events:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("no event for %s: %w", path, ctx.Err())
	}
}

func runOperatorCommand(t *testing.T, args ...string) string {
	t.Helper()
	out, err := processes.Run(args...)
	if err != nil {
		t.Fatalf("%.2000v", err)
	}
	return out
}
