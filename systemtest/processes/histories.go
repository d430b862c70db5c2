package processes

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// History returns what "zabkeeper history" prints for a server, line by line. The flags choose the format.
func (c *Cluster) History(s *Server, flags ...string) []string {
	c.t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	out, err := exec.CommandContext(ctx, Binary, append([]string{"history", s.Data}, flags...)...).Output()
	if err != nil {
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			err = fmt.Errorf("%w: %s", err, exit.Stderr)
		}
		c.t.Fatal(err)
	}
	return strings.Split(strings.TrimSpace(string(out)), "\n")
}

// JSONHistory is History as JSON, with the values.
func (c *Cluster) JSONHistory(s *Server) []string {
	c.t.Helper()
	return c.History(s, "--output=json", "--values", "--replay=false")
}

// SameHistories checks that all servers have committed the same records. If a log begins later, after
// a snapshot, the comparison begins there, too.
func (c *Cluster) SameHistories() {
	c.t.Helper()
	c.Settle()
	histories := make([][]string, len(c.Servers))
	// last becomes the last zxid that all histories have. They may end differently, because a session may expire while
	// they are read.
	last := uint64(1<<64 - 1)
	for i, s := range c.Servers {
		// An idle server logs its commit point a moment after the last record.
		Eventually(c.t, fmt.Sprintf("the log of server %d has every committed record", s.ID), func() bool {
			histories[i] = c.History(s, "--long")
			return lastZxid(histories[i]) == s.Zxid()
		})
		last = min(last, lastZxid(histories[i]))
	}
	for i, h := range histories {
		for len(h) > 1 && lastZxid(h) > last {
			h = h[:len(h)-1]
		}
		histories[i] = h
	}
	for i, h := range histories[1:] {
		n := min(len(histories[0]), len(h))
		a, b := histories[0][len(histories[0])-n:], h[len(h)-n:]
		for k := range a {
			if a[k] != b[k] {
				c.t.Fatalf("histories differ: server 1 has %q, server %d has %q", a[k], i+2, b[k])
			}
		}
	}
	c.t.Logf("%d servers agree on %d committed records", len(histories), len(histories[0]))
}

// checkTreesAgreed fails the test if a server has logged that the trees differ. Either the trees really differ or the
// alarm is false, and both are bugs.
func (c *Cluster) checkTreesAgreed(s *Server) {
	for line := range strings.Lines(s.ReadLog()) {
		if strings.Contains(line, string(diagnosis.TreesDiffer)) {
			c.t.Errorf("server %d has logged %s", s.ID, line)
		}
	}
}

// lastZxid returns the zxid of a history's last line.
func lastZxid(history []string) uint64 {
	f := strings.Fields(history[len(history)-1])
	epoch, _ := strconv.ParseUint(f[1], 10, 32)
	counter, _ := strconv.ParseUint(f[2], 10, 32)
	return epoch<<32 | counter
}
