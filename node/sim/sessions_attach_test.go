package sim

import (
	"errors"
	"testing"
)

// moveTo makes a client drop its connection, and ask s for its session.
func (c *client) moveTo(s *server) {
	c.disconnect()
	c.home = s
	c.connect()
}

// Rule no-attach-for-a-client-that-left: a request to continue a session reaches the leader after its client has gone elsewhere.
func TestHeldUpAttachLeavesTheNewerConnection(t *testing.T) {
	const heldUpUs = 2_000_000
	w := busyCluster(t, 1, 3, 18_000, func(p *parameters) { p.localSessions = false })
	leader, slow := w.leader(), w.follower()
	c := w.clients[slow.id-1]
	w.clientsIdle = true // so that the client does not close its session
	w.await(t, "the client is idle", func() bool { return c.hasSession && len(c.calls) == 0 })

	w.network.queued[direction{slow.id, leader.id}] = w.sched.now + heldUpUs
	c.moveTo(slow)
	w.run(heldUpUs / 10)
	c.moveTo(leader)
	w.await(t, "the leader gives the client its session", func() bool { return c.hasSession })
	newer := c.conn

	w.run(2 * heldUpUs)
	if w.failed() {
		report(t, Result{Err: w.err, Trace: w.lines})
	}
	if c.conn != newer {
		report(t, Result{Err: errors.New("the client has lost its newer connection"), Trace: w.lines})
	}
}
