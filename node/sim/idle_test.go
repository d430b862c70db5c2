package sim

import "testing"

// newIdleWorld returns three servers without faults, and one client that only keeps its session.
func newIdleWorld() *World {
	w := newWorld(4, Options{Mode: Lasting, Clients: 1})
	w.params.servers = 3
	w.params.spares = 0
	w.params.counterLimit = 1 << 31
	w.params.priorities = nil
	w.build()
	w.conditions = conditions{}
	w.clients[0].user = idleWorkload{}
	w.repairUntilServing(w.servers, w.randomStream(8))
	w.run(2_000_000)
	return w
}

// An idle server needs 20 steps a second for its own heartbeats, and 20 for each stream of heartbeats, pings or pongs that it
// receives. A tick every 10 ms would add 80.
func TestIdleServersTakeFewSteps(t *testing.T) {
	const seconds = 10
	w := newIdleWorld()
	before := make(map[*server]int)
	for _, s := range w.servers {
		before[s] = s.loop.parks
	}
	w.run(seconds * 1_000_000)
	report(t, Result{Err: w.err, Trace: w.lines})
	for _, s := range w.servers {
		streams := 3
		if s == w.leader() {
			streams = 4
		}
		const forSessions = 15 // the reports of the client's session, and their confirmations
		most := 20 + 20*streams + forSessions
		if steps := (s.loop.parks - before[s]) / seconds; steps > most {
			t.Errorf("server %d makes %d steps a second, want at most %d", s.id, steps, most)
		} else {
			t.Logf("server %d makes %d steps a second", s.id, steps)
		}
	}
}
