package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
)

// idleSidecars returns a cluster of three servers. Each has an idle client behind a sidecar, which waits for answers without a timer.
func idleSidecars(t *testing.T, seed uint64) *World {
	t.Helper()
	w := busyCluster(t, seed, 3, sessionTimeoutMs, func(p *parameters) {
		p.localSessions = false
		p.sidecars = sidecars{resultBytes: ampleResultBytes, breakBytes: 1 << 30}
		p.replays = replays{historyBytes: ampleHistoryBytes}
	})
	w.clientsIdle = true
	for _, c := range w.clients {
		w.awaitIdle(t, c)
		for c.createdPaths < len(c.paths()) {
			c.createInitialPath()
			w.awaitIdle(t, c)
		}
		c.hasSidecar = true
		c.waitsForever = true
		c.moveTo(c.home)
		w.awaitIdle(t, c)
	}
	return w
}

func (w *World) awaitIdle(t *testing.T, c *client) {
	t.Helper()
	w.await(t, "the client has its answers", func() bool { return c.hasSession && len(c.calls) == 0 && !c.closing })
}

// Rule leave-before-expiry: the ledger holds a write until the read before it is answered, so later pings do not reach the server.
func TestPingsBehindAHeldWriteKeepTheSession(t *testing.T) {
	w := idleSidecars(t, 1)
	w.faulty = false
	leader := w.leader()
	c := w.clients[leader.id-1]
	before := c.sidecar
	for _, s := range w.servers {
		s.frozen = s != leader
	}
	c.setOwn()
	c.readOwn(false)
	c.setOwn()
	w.run(c.timeoutUs() * 3 / 2)
	w.heal()
	w.awaitIdle(t, c)
	require.True(t, c.sidecar == before, "the client has lost its connection")
}

// Rule leave-before-expiry: the holder of a lock is cut off with its sidecar and its server.
func TestCutOffHolderLeavesBeforeTheNextOneGetsTheLock(t *testing.T) {
	for seed := range uint64(4) {
		w := idleSidecars(t, seed)
		useLocks := func() {
			for _, c := range w.clients {
				if c.hasSession && len(c.calls) == 0 && !c.lock.held {
					c.useLock()
				}
			}
		}
		var holders []*client
		awaitNextHolder := func() {
			w.await(t, "another client holds the lock", func() bool {
				useLocks()
				i := slices.IndexFunc(w.clients, func(c *client) bool { return c.lock.held && !slices.Contains(holders, c) })
				if i >= 0 {
					holders = append(holders, w.clients[i])
				}
				return i >= 0
			})
		}
		w.faulty = false // a client that loses the answer to its create would block the lock for ever
		awaitNextHolder()
		for _, c := range w.clients {
			w.awaitIdle(t, c)
		}
		w.faulty = true
		w.cutOff(holders[0], seed%2 == 0)
		holders[0].cutOffUntil += 2 * holders[0].timeoutUs() // a new leader gives the session its whole timeout again
		awaitNextHolder()
		require.False(t, holders[0].hasSession, "seed %d: the first holder is still connected", seed)
	}
}
