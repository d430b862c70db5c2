package faults

import (
	"errors"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestFiveServers kills one leader after another. While three of five servers run, another one takes over; then no
// server leads, and clients get an error. Restarted servers catch up.
func TestFiveServers(t *testing.T) {
	cluster := processes.New(t, 5)
	w := startWriters(t, cluster, 2)
	progress := func(what string) {
		t.Helper()
		before := w.answered()
		processes.Eventually(t, what, func() bool { return w.answered() > before+20 })
	}
	progress("writes are acknowledged")
	first := cluster.AwaitLeader()
	first.Kill()
	second := cluster.AwaitLeader()
	progress("writes continue with the second leader")
	second.Kill()
	third := cluster.AwaitLeader()
	progress("writes continue with the third leader")
	third.Kill()
	var left []*processes.Server
	for _, p := range cluster.Servers {
		if p.Running() {
			left = append(left, p)
		}
	}
	idle := func() bool { return left[0].Mode() == "" && left[1].Mode() == "" }
	processes.Eventually(t, "two of five servers serve no clients", idle)
	if text := left[0].Word("stat"); text != "" && !strings.Contains(text, "not currently serving") &&
		!strings.Contains(text, "whitelist") {
		t.Errorf("a server without a quorum says %q", text)
	}
	wantNoServer(t, left[0])
	before := w.answered()
	for _, p := range left {
		_, _, err := zk.Connect([]string{p.Client}, time.Second, zk.WithLogger(silent))
		assert.NoError(t, err)
	}
	if w.answered() != before {
		t.Error("a write was acknowledged without a quorum")
	}
	cluster.Start(first)
	progress("writes continue when one server is back")
	cluster.StartAll()
	w.finish(cluster)
	cluster.SameHistories()
}

// wantNoServer checks that a client of a server without a quorum gets an error in time.
func wantNoServer(t *testing.T, p *processes.Server) {
	t.Helper()
	_, err := processes.Run("cli", "--timeout", "2s", p.Client, "get", "/")
	var exit *exec.ExitError
	if !errors.As(err, &exit) || exit.ExitCode() != 3 {
		t.Errorf("a client of a server without a quorum: %v", err)
	}
}

// TestCalledElections requests elections from the servers under load, and then chooses the leader. No
// acknowledged write is lost.
func TestCalledElections(t *testing.T) {
	cluster := processes.New(t, 5)
	w := startWriters(t, cluster, 2)
	for i := range 10 {
		before := w.answered()
		processes.Eventually(t, "writes are acknowledged", func() bool { return w.answered() > before+20 })
		epoch := cluster.LastZxid() >> 32
		processes.Eventually(t, "there was another election", func() bool {
			// A server that has just lost its leader refuses, and the request may get lost: then the test repeats it.
			out, err := processes.Run("cli", cluster.Servers[i%5].Client, "start")
			if err == nil && !strings.Contains(out, " leads epoch ") {
				t.Fatalf("start printed %q", out)
			}
			for begin := time.Now(); time.Since(begin) < 2*time.Second; time.Sleep(20 * time.Millisecond) {
				if cluster.LastZxid()>>32 > epoch {
					return true
				}
			}
			return false
		})
	}
	cluster.AwaitServing(cluster.Servers...)
	chosen := cluster.Servers[0]
	if chosen == cluster.Leader() {
		chosen = cluster.Servers[1]
	}
	processes.Eventually(t, "the chosen server leads", func() bool {
		// A server that is still looking for the leader refuses.
		_, _ = processes.Run("cli", cluster.Servers[2].Client, "elect-leader", "--to", strconv.Itoa(chosen.ID))
		return cluster.Leader() == chosen
	})
	w.finish(cluster)
	cluster.SameHistories()
}
