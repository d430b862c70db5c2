package sim

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab"
)

// A new leader truncates its log for a donor, loses the donor, and is established while its log writer is stalled. A follower that
// is far behind must not get the removed records.
func TestLeaderSendsNoRecordThatItHasRemoved(t *testing.T) {
	const wanted, seedsMax = 2, 20
	reached := 0
	for seed := uint64(0); seed < seedsMax && reached < wanted; seed++ {
		w := busyCluster(t, seed, 5, 60_000, func(p *parameters) {
			p.windowBytes = 1 << 20
			p.priorities = nil
		})
		if w.readDuringATruncation(t) {
			reached++
		}
		report(t, Result{Err: w.err, Trace: w.lines})
	}
	require.Equal(t, wanted, reached, "too few seeds reach the situation")
}

// readDuringATruncation plays the story. It returns false if the seed takes another course.
func (w *World) readDuringATruncation(t *testing.T) bool {
	leader, behind := w.leader(), w.follower()
	others := slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s == leader || s == behind })

	// One server falls behind what the leader has in memory. Then the leader logs writes that reach no other server.
	w.unplug(behind)
	w.await(t, "the log is long", func() bool { return leader.disk.LogBytesAfter(behind.core().Last()) > 30_000 })
	hasAll := func(s *server) bool { return s.core().Last() >= leader.core().Last() }
	if !w.stepUntil(func() bool { return !slices.ContainsFunc(others, hasAll) }) {
		return false
	}
	w.unplug(leader)

	// Another server is established, but its epoch record stays with it.
	isNew := func(s *server) bool { return s.core().Last().Epoch() > leader.core().Last().Epoch() }
	if !w.stepUntil(func() bool { return slices.ContainsFunc(others, isNew) }) {
		return false
	}
	at := slices.IndexFunc(others, isNew)
	donor := others[at]
	others = slices.Delete(others, at, at+1)
	w.unplug(donor)
	w.unplug(others[1])
	w.run(2_000_000)

	// The first leader reaches the donor and one more server, and is elected.
	surplus := leader.core().Last()
	w.network.delayMax = 10_000 // so that messages arrive one by one
	w.plug(leader, donor)
	w.plug(leader, others[0])
	if !w.stepUntil(func() bool { return leader.core().Last() != surplus }) {
		return false
	}
	if leader.core().Phase() != zab.Pull || leader.core().Last() > surplus {
		return false // the donor's record has arrived together with the truncation
	}
	leader.stall("log writer", 1_500_000)
	w.unplug(donor)
	w.plug(leader, others[1])
	if !w.stepUntil(leader.core().Established) {
		return false
	}

	// Its epoch record is committed without its disk, and then the last server returns.
	w.plug(leader, donor)
	if !w.stepUntil(leader.core().Serving) || leader.disk.LastZxid() != surplus {
		return false
	}
	w.network.heal()
	w.run(3_000_000)
	return true
}

// stepUntil runs one event at a time. It returns false if done is still false after twenty seconds, or a check has failed.
func (w *World) stepUntil(done func() bool) bool {
	for end := w.sched.now + 20_000_000; !done(); w.run(1) {
		if w.err != nil || w.sched.now > end {
			return false
		}
	}
	return true
}

// unplug isolates a server, and destroys the messages that are on their way from it or to it.
func (w *World) unplug(s *server) {
	w.isolate(s)
	for _, id := range w.network.order {
		if l := w.network.links[id]; l != nil && (l.a == s || l.b == s) {
			w.network.close(id)
		}
	}
}

// plug ends the cut between two servers.
func (w *World) plug(a, b *server) {
	for _, cut := range w.network.cut {
		delete(cut, direction{a.id, b.id})
		delete(cut, direction{b.id, a.id})
	}
}
