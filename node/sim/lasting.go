package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// This file has the requirements of mode Lasting, in which long distances, low bandwidth and slow disks last for the
// whole run.

// lastingSessionMs is long enough for a request under the worst conditions.
const lastingSessionMs = 40_000

// limitToSustainableLoad reduces the parameters to a load that the worst conditions can sustain.
func (p *parameters) limitToSustainableLoad() {
	p.servers, p.spares, p.clients = min(max(p.servers, 3), 5), min(p.spares, 1), min(p.clients, 3)
	p.faultyUs, p.thinkUs, p.snapshotEvery = p.faultyUs/4, 4*p.thinkUs, 4*p.snapshotEvery+200
	p.pipeline, p.burst, p.migrates, p.editsTables = min(p.pipeline, 2), 1, false, false
	p.sessionMs, p.windowBytes = lastingSessionMs, largeWindow
}

// runWithoutFaults runs the cluster without any fault. It must elect a leader and keep it.
func (w *World) runWithoutFaults() {
	bulk := w.newConnectingClient(len(w.clients), clientAddress)
	bulk.user = &bulkWriter{c: bulk}
	w.sessionHolder = w.newConnectingClient(len(w.clients)+1, clientAddress)
	w.sessionHolder.user, w.sessionHolder.timeoutMs = idleWorkload{}, minSessionMs
	w.others = []*client{bulk, w.sessionHolder}
	r := w.randomStream(13)
	if initial := w.servers[:w.params.servers]; w.repairUntilServing(initial, r) {
		w.requireProgress(initial)
	}
}

// requireProgress runs the cluster while the healthy servers have no fault. Each of them must keep its leader and its clients,
// and apply new writes. No other server may serve an old state.
func (w *World) requireProgress(healthy []*server) {
	elections := func() (n uint64) {
		for _, s := range healthy {
			n += s.engine.Counters.Elections.Load()
		}
		return n
	}
	before, committed := elections(), w.check.committed.zxid
	behind := func(s *server) bool { return s.up && s.state.Applied() <= committed }
	outdated := func(s *server) bool { return behind(s) && (s.serving() || slices.Contains(healthy, s)) }
	w.faultFree, w.faultFreeSince = true, w.sched.now
	w.run(6_000_000)
	for second := 0; w.err == nil && slices.ContainsFunc(w.servers, outdated); second++ {
		if second == recoverySecondsMax/3 {
			s := w.servers[slices.IndexFunc(w.servers, outdated)]
			w.fail("server %d has applied nothing after %s for %d s (slow-is-not-dead, laggards-send-clients-away)", s.id, committed, second)
		}
		w.run(1_000_000)
	}
	w.faultFree = false
	if elections() != before {
		w.fail("a server looked for a leader, although nothing is broken (slow-is-not-dead)")
	}
}

// breakMinority crashes some servers for good, or makes their disks hang for good. It returns the other servers, which
// are a quorum.
func (w *World) breakMinority(r *rand.Rand) []*server {
	if w.reconfiguresUntil != 0 { // a change of the members may wait behind large writes, and need another quorum
		w.run(max(0, w.reconfiguresUntil+5_000_000-w.sched.now))
	}
	if !w.repairUntilServing(w.servers, r) {
		return nil
	}
	order := slices.Clone(w.servers)
	r.Shuffle(len(order), func(i, j int) { order[i], order[j] = order[j], order[i] })
	if r.IntN(3) > 0 {
		w.withLeader(func(s *server) { order = slices.Insert(order, 0, s) })
	}
	excluded := make(map[*server]bool)
	for _, s := range order {
		if excluded[s] {
			continue
		}
		excluded[s] = true
		if !w.quorumWithout(excluded) {
			delete(excluded, s)
		}
	}
	for _, s := range w.servers {
		if !excluded[s] {
			s.broken = false
			continue
		}
		w.injectPermanentFault(s, r)
	}
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s.broken })
}

// injectPermanentFault gives a server a fault that never ends: either its disk hangs, or it crashes and stays down.
func (w *World) injectPermanentFault(s *server, r *rand.Rand) {
	s.broken = true
	s.hung = r.IntN(3) > 0
	if s.hung {
		w.trace("the disk of server %d hangs for good", s.id)
		return
	}
	s.gone = true
	w.crashAndRestart(s, r)
}

// ledByHealthy reports whether s follows a leader without a permanent fault. Outside mode Lasting, it always returns
// true.
func (w *World) ledByHealthy(s *server) bool {
	leader, _ := s.core().Leader()
	return w.mode != Lasting || leader != 0 && !w.servers[leader-1].broken
}

// bulkWriter is a user who writes up to three large values at once, and then pauses for so long that even the slowest
// link is idle most of the time.
type bulkWriter struct {
	c      *client
	nextAt int64 // the time of its next writes
}

func (b *bulkWriter) begin() {}

func (b *bulkWriter) next() {
	c, w := b.c, b.c.w
	if len(c.calls) > 0 || w.sched.now < b.nextAt {
		return
	}
	value := append([]byte(largeMark), make([]byte, largeBytes-len(largeMark))...)
	count := 1 + w.clientRand.Int64N(3)
	// transferUs is how long one value takes on the slowest link. 1 Mbit/s is one bit per µs.
	const transferUs = largeWeight * 8 / mbitMin
	b.nextAt = w.sched.now + 3*count*transferUs
	for range count {
		c.createWith("/large", value, wire.FlagPersistent, &call{kind: "large write", onReply: c.expectOKOr(wire.ErrNodeExists)})
	}
}

// idleWorkload is a user who only holds a session.
type idleWorkload struct{}

func (idleWorkload) begin() {}
func (idleWorkload) next()  {}
