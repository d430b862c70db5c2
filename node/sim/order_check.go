package sim

import (
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// request names a transaction by its origin.
type request struct {
	origin zxid.ServerID
	number uint64
}

// operatorConnections separates two kinds of requests. Those of simulated operators have connection numbers below it.
// The connection numbers of clients are random, and so almost always above it.
const operatorConnections = 1 << 20

// checkOrderedOnce checks a committed record. A request may be in several logs, but it must be committed only once, and
// only after the previous request of its connection (rule ordered-once).
func (ch *checker) checkOrderedOnce(z zxid.Zxid) {
	q, ok := ch.proposals[z]
	if !ok {
		return
	}
	if other, ok := ch.requests[q]; ok {
		ch.w.fail("request %d of server %d is committed twice, as %s and as %s (ordered-once)", q.number, q.origin, other, z)
	}
	ch.requests[q] = z
	if tree.RequestConnection(q.number) < operatorConnections || tree.RequestSequence(q.number) <= 1 {
		return
	}
	if _, ok := ch.requests[request{q.origin, q.number - 1}]; !ok {
		ch.w.fail("request %d of server %d is committed as %s without the one before (ordered-once)", q.number, q.origin, z)
	}
}

// checkClosedBeforeExpiry checks a committed record. If it ends a session, its client's server must have closed the
// connection by now (rule leave-before-expiry). The check skips clients that have stopped. It skips a server whose
// event loop or connection is stalled, because that server cannot close the connection. It also skips runs with a
// migration, because a migration ends sessions too.
func (ch *checker) checkClosedBeforeExpiry(z zxid.Zxid) {
	session, ok := ch.expiries[z]
	if !ok || ch.w.migrator != nil {
		return
	}
	ch.expiredAt[session] = ch.w.sched.now
	for _, c := range append([]*client{ch.w.sessionHolder}, ch.w.clients...) {
		if c == nil || c.stopped || !c.hasSession || uint64(c.session) != session {
			continue
		}
		if c.hasResumableConnection() {
			c.sidecar.checkExpiryNotHidden()
		}
		if s := c.conn.s; !c.sidecar.isLookingForServer() && !c.conn.ended && !c.conn.isStalled() {
			ch.w.fail("session %x has expired, but client %d is still connected to server %d (leave-before-expiry)", session, c.n, s.id)
		}
	}
}
