package sim

import (
	"math/rand/v2"
	"slices"
)

// The planned faults last for seconds. A back-off reaches its limit only after minutes, so some runs also have one long
// fault.

// longFaults are the faults that can last for minutes.
var longFaults = []struct {
	kind  string
	begin func(*World, *rand.Rand)
}{
	{"every leader_port is blocked", func(w *World, _ *rand.Rand) { w.network.dead[leaderPort] = true }},
	{"the network is down", func(w *World, _ *rand.Rand) { w.network.dead = [portCount]bool{true, true} }},
	{"a partition", func(w *World, r *rand.Rand) { w.network.partition(r) }},
	{"all disks hang", func(w *World, _ *rand.Rand) {
		for _, s := range w.servers {
			s.frozen = true
		}
		w.withLeader(func(s *server) { w.endLeadership(s, calledElection, s) })
	}},
}

// repairUsMax is how long the servers may take to have a leader after a long fault.
const repairUsMax = 8_000_000

// maybeRunLongFault gives one in four runs a long fault. The clients have stopped by then, which makes minutes cheap.
func (w *World) maybeRunLongFault(r *rand.Rand) {
	if w.err == nil && w.mode != Lasting && r.IntN(4) == 0 {
		w.runLongFault(r.IntN(len(longFaults)), r, w.run)
	}
}

// runLongFault keeps one of longFaults for one to three minutes, and requires that all servers have a leader soon after
// the repair (rule failed-leader-waits). The function 'run' lets some microseconds pass.
func (w *World) runLongFault(kind int, r *rand.Rand, run func(us int64)) {
	fault := longFaults[kind]
	w.trace("long fault: %s", fault.kind)
	w.healedAt = 0
	fault.begin(w, r)
	run(60_000_000 + r.Int64N(120_000_000))

	w.trace("the long fault is repaired")
	w.network.dead = [portCount]bool{}
	w.endFaults()
	w.healedAt = w.sched.now
	lacksLeader := func(s *server) bool { return !s.isCoreServing() }
	for run(1_000_000); w.err == nil && slices.ContainsFunc(w.servers, lacksLeader); run(100_000) {
		if w.sched.now-w.healedAt > repairUsMax {
			w.fail("server %d has no leader %d s after the repair of a long fault: %s (failed-leader-waits)",
				w.servers[slices.IndexFunc(w.servers, lacksLeader)].id, repairUsMax/1_000_000, fault.kind)
		}
	}
}
