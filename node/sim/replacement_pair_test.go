package sim

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab"
)

// threeServers returns a cluster of three that serves its clients.
func threeServers(seed uint64) *World {
	w := newWorld(seed, Options{Clients: 1})
	w.params.servers, w.params.spares = 3, 0
	w.params.migrates, w.params.editsTables, w.params.rewritesTables = false, false, false
	w.build()
	w.repairUntilServing(w.servers, w.randomStream(8))
	return w
}

// The seeds differ in how the machine is replaced, when it returns, and whether it has an old release.
func TestLostMachineReturns(t *testing.T) {
	t.Parallel()
	for seed := range uint64(8) {
		w := threeServers(seed)
		w.replaceMachine(w.randomStream(54))
		report(t, Result{Err: w.err, Trace: w.lines})
	}
}

// A server is started without its volume by mistake, and the empty directory gets the vote. Then the mistake is corrected.
func TestFormerDirectoryGetsItsVoteBack(t *testing.T) {
	t.Parallel()
	w := threeServers(1)
	original := w.servers[2]
	servesWithVote := func(s *server) func() bool {
		return func() bool {
			return s.serving() && w.newestCommittedConfig().Member(s.id).Incarnation == zab.Incarnation(s.dataDirIncarnation())
		}
	}
	end := func(s *server) {
		s.stop()
		s.fs.SimulateProcessDeath()
		w.network.onCrash(s)
	}
	end(original)
	both := w.swapInEmptyMachine(original, w.randomStream(55))
	both.replacement.start()
	w.await(t, "the empty directory gets the vote", servesWithVote(both.replacement))

	end(both.replacement)
	both.former, both.replacement = both.replacement, original
	w.servers[2] = original
	original.start()
	w.await(t, "the original directory gets the vote back", servesWithVote(original))
	for _, s := range w.servers {
		if left := s.engine.Problems(); len(left) > 0 {
			t.Errorf("server %d reports %v", s.id, left)
		}
	}
}
