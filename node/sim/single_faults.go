package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// During random faults, hardly anything can be required of a server's replies. So at the end of a run, the healed
// cluster must pass one single-fault test, in which one thing goes wrong and everything else must work
// (docs/develop/guarantees.md).

// runSingleFault chooses a single-fault test and runs it.
func (w *World) runSingleFault(p *probeWriter, r *rand.Rand) {
	if w.err != nil || w.mode == Liveness {
		return
	}
	w.run(500_000) // give the clients time to return to a server that was stopped
	tests := []func(*server, *probeWriter, *rand.Rand){w.requireWritesAfterLeaderLoss, w.requireWritesAfterLeaderLoss, w.stallFollowersDisks, w.floodWithWrites, w.idleUntilNearlyExpired}
	w.withLeader(func(leader *server) { tests[r.IntN(len(tests))](leader, p, r) })
	w.faultFree, w.mustStayConnected, w.clientsIdle = false, false, false
	w.endFaults()
	w.healedAt = w.sched.now
	if w.err == nil {
		w.repairUntilServing(w.servers, r)
	}
}

// failoverUsMax is how long writes may wait when the leader is lost without warning. The followers wait for up to 0.85 s.
const failoverUsMax = 1_500_000

// requireWritesAfterLeaderLoss kills, isolates, freezes or stalls the leader. The clients of the other servers must not notice,
// and writes must go on.
func (w *World) requireWritesAfterLeaderLoss(leader *server, p *probeWriter, r *rand.Rand) {
	if !w.quorumWithout(map[*server]bool{leader: true}) {
		return
	}
	p.c.candidates = slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s == leader || !s.mustKeepClients() })
	if !slices.ContainsFunc(p.c.candidates, (*server).serving) {
		p.c.candidates = w.servers
		return
	}
	if p.c.conn != nil && !slices.Contains(p.c.candidates, p.c.conn.s) {
		p.c.disconnect()
	}
	w.awaitWrite(p, 2*failoverUsMax)

	const lostUs = 3_000_000
	leader.broken = true
	kind := r.IntN(4)
	w.trace("leader %d is lost, kind %d", leader.id, kind)
	switch kind {
	case 0:
		leader.stop()
		leader.fs.SimulateProcessDeath()
		w.network.onCrash(leader)
	case 1:
		w.network.cutOff(leader, true, true, electionPort, leaderPort)
	case 2:
		leader.pause(w.sched.now + lostUs)
	case 3:
		leader.stall(eventLoop, lostUs)
	}
	w.faultFree, w.faultFreeSince = true, w.sched.now
	end := w.sched.now + lostUs
	w.run(100_000) // let the replies that were already on their way arrive
	w.awaitWrite(p, failoverUsMax)
	w.run(end - w.sched.now)
	leader.broken = false
}

// stallFollowersDisks makes all writes wait, while the leader keeps hearing a quorum. No session is in danger, so no client may lose
// its connection.
func (w *World) stallFollowersDisks(leader *server, _ *probeWriter, _ *rand.Rand) {
	// Skip runs in which the leader may use up its epoch's counter. While it renews its epoch, it can confirm nothing
	// without the followers' disks.
	if w.params.counterLimit < 1<<31 {
		return
	}
	if isQuorum(leader.core().Configuration(), func(m *zab.Member) bool { return m.ID == leader.id }) {
		return // the leader would commit alone, and the followers would lag
	}
	w.trace("the disks of the followers stall")
	for _, s := range w.servers {
		s.frozen = s != leader
	}
	w.mustStayConnected = true
	w.run(3_500_000)
}

// floodWithWrites keeps so many writes in flight that no server is ever done with applying them. Syncs must be answered
// nevertheless.
func (w *World) floodWithWrites(_ *server, p *probeWriter, _ *rand.Rand) {
	w.trace("a client floods the servers")
	w.clientsIdle = true
	w.run(1_000_000)
	usual := w.params.applyUs
	w.params.applyUs = 5_000
	reader := w.newConnectingClient(len(w.clients)+len(w.others), clientAddress)
	reader.user, reader.candidates = syncWorkload{reader}, w.servers
	w.others = append(w.others, reader)
	p.inFlight = 16
	w.faultFree, w.faultFreeSince = true, w.sched.now
	w.run(3_500_000)
	p.inFlight = 1
	w.params.applyUs = usual
}

// idleUntilNearlyExpired makes clients stay silent for nearly their whole session timeouts. The timeouts are deliberately not
// multiples of the interval at which servers report active sessions. The sessions must not expire.
func (w *World) idleUntilNearlyExpired(_ *server, _ *probeWriter, r *rand.Rand) {
	w.trace("clients doze")
	w.faultFree, w.faultFreeSince = true, w.sched.now
	var silent []*client
	for range 8 {
		c := w.newConnectingClient(len(w.clients)+len(w.others), clientAddress)
		c.user, c.candidates, c.pingsManually = justInTimeWorkload{c}, w.servers, true
		c.timeoutMs = minSessionMs + r.Int32N(250)
		silent = append(silent, c)
		w.others = append(w.others, c)
	}
	w.run(5_500_000)
	for _, c := range silent {
		c.stopped = true
		if c.conn != nil {
			c.disconnect()
		}
	}
}

// justInTimeWorkload is a user who sends each request just in time.
type justInTimeWorkload struct{ c *client }

// lateMarginUs is enough for a request and its report to arrive.
const lateMarginUs = 60_000

func (u justInTimeWorkload) begin() {
	c := u.c
	sock := c.conn
	// Creating an ephemeral znode turns a local session into a global one.
	c.create(fmt.Sprintf("/dozer-%d", c.n), wire.FlagEphemeral, &call{kind: "ephemeral"})
	var wake func()
	wake = func() {
		if c.conn == sock {
			c.send(&call{xid: wire.XidPing, kind: "ping"}, wire.OpPing, nil)
			c.w.sched.after(c.timeoutUs()-lateMarginUs, wake)
		}
	}
	c.w.sched.after(c.timeoutUs()-lateMarginUs, wake)
}

func (justInTimeWorkload) next() {}

// probeWriter is a user who connects only to healthy servers that serve, and writes all the time.
type probeWriter struct {
	c        *client
	inFlight int // how many writes it keeps in flight; with more than one, it sends the next as soon as one is answered
	writes   int // the number of writes that were answered
}

func (w *World) startProbe(healthy []*server) *probeWriter {
	p := &probeWriter{c: w.newConnectingClient(len(w.clients)+len(w.others), clientAddress), inFlight: 1}
	p.c.user, p.c.candidates, p.c.timeoutMs = p, healthy, 18_000
	w.others = append(w.others, p.c)
	return p
}

func (p *probeWriter) begin() {}

func (p *probeWriter) next() {
	for c := p.c; c.hasSession && len(c.calls) < p.inFlight; {
		c.create("/probe", wire.FlagPersistent, &call{kind: "probe", onReply: p.onWriteReply})
	}
}

func (p *probeWriter) onWriteReply(q *call, h wire.ReplyHeader, r *wire.Reader) {
	p.c.expectOKOr(wire.ErrNodeExists)(q, h, r)
	p.c.checkWriteOrder(q, h)
	p.writes++
	if p.inFlight > 1 {
		p.next()
	}
}

// awaitWrite runs until the probe has got the reply to one more write. It fails the run if that takes longer than the
// given number of microseconds.
func (w *World) awaitWrite(p *probeWriter, us int64) {
	before, end := p.writes, w.sched.now+us+p.c.pauseUsMax()
	for w.err == nil && p.writes == before {
		if w.sched.now > end {
			w.fail("no write was acknowledged for %.1f s, although a quorum works", float64(us)/1e6)
		}
		w.run(10_000)
	}
}

// syncWorkload is a user who asks for one sync after the other.
type syncWorkload struct{ c *client }

func (syncWorkload) begin() {}

func (s syncWorkload) next() {
	if len(s.c.calls) == 0 {
		s.c.send(&call{kind: "sync", onReply: s.c.expectOKOr()}, wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append(nil))
	}
}
