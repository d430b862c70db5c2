package sim

import (
	"cmp"
	"errors"
	"fmt"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// distantCluster returns three servers with that round trip between them, which have a leader.
func distantCluster(t *testing.T, seed uint64, roundTripUs int64, priorities ...uint8) *World {
	t.Helper()
	w := newWorld(seed, Options{Mode: Lasting, Clients: 1})
	w.params.servers, w.params.spares, w.params.counterLimit, w.params.priorities = 3, 0, 1<<31, priorities
	w.build()
	w.conditions = conditions{oneWayUs: map[direction]int64{}}
	for _, a := range w.servers {
		for _, b := range w.servers {
			w.conditions.oneWayUs[direction{a.id, b.id}] = roundTripUs / 2
		}
	}
	w.repairUntilServing(w.servers, w.randomStream(8))
	w.run(2_000_000)
	return w
}

func (w *World) leader() (leader *server) {
	w.withLeader(func(s *server) { leader = s })
	return leader
}

// await runs until done, and returns how many microseconds that took.
func (w *World) await(t *testing.T, what string, done func() bool) int64 {
	t.Helper()
	start := w.sched.now
	for !done() {
		if w.run(1000); w.err != nil || w.sched.now-start > 60_000_000 {
			report(t, Result{Err: fmt.Errorf("%s: %w", what, cmp.Or(w.err, errors.New("not within a minute"))), Trace: w.lines})
		}
	}
	return w.sched.now - start
}

// A new leader serves six round trips after a crash, so a client that must attach its session has its write after eight.
func TestFailoverAtADistance(t *testing.T) {
	for seed, roundTrip := range []int64{2_000, 30_000, 200_000, 500_000} {
		w := distantCluster(t, uint64(seed+4), roundTrip)
		old := w.leader()
		old.gone = true
		w.crashAndRestart(old, w.randomStream(8))
		if took := w.await(t, "a new leader", func() bool { return w.leader() != nil }); took > 150_000+6*roundTrip {
			report(t, Result{Err: fmt.Errorf("at a round trip of %d µs, failover takes %d µs", roundTrip, took), Trace: w.lines})
		}
	}
}

func TestFrozenLeaderIsReplaced(t *testing.T) {
	w := distantCluster(t, 1, 2_000)
	old := w.leader()
	old.pause(1 << 60)
	took := w.await(t, "a new leader", func() bool { return w.check.leaderID != old.id })
	if took > 1_100_000 {
		t.Errorf("it takes %d µs", took)
	}
}

// The server with the highest priority gets the leadership. If it keeps failing, it waits ever longer for it.
func TestPriority(t *testing.T) {
	w := distantCluster(t, 1, 30_000, 9, 5, 0)
	leads := func(id zxid.ServerID) func() bool { return func() bool { return w.check.leaderID == id } }
	before := w.check.established
	w.await(t, "server 1 leads", leads(1))
	if w.run(30_000_000); !leads(1)() || w.check.established != before+1 {
		t.Fatalf("server %d leads after %d changes", w.check.leaderID, w.check.established-before)
	}
	for _, least := range []int64{20_000_000, 40_000_000} {
		w.crashAndRestart(w.servers[0], w.randomStream(8))
		w.await(t, "another server leads", func() bool { return !leads(1)() })
		if took := w.await(t, "server 1 leads again", leads(1)); took < least {
			t.Errorf("server 1 leads again after %d µs, want at least %d", took, least)
		}
	}
}

// Rule priority-by-hand-over: a server with a full disk would refuse the leadership, and leave the cluster to an election.
func TestPriorityNeedsAnEligibleServer(t *testing.T) {
	w := distantCluster(t, 1, 30_000, 9, 0, 0)
	first := w.leader()
	if first.id == 1 {
		t.Fatal("the preferred server leads from the start; choose another seed")
	}
	w.servers[0].runInLoop(func(r *replica.Replica) { r.SetHasFreeSpace(false) })
	established := w.check.established
	w.run(15_000_000)
	report(t, Result{Err: w.err, Trace: w.lines})
	if w.leader() != first || w.check.established != established {
		t.Errorf("the leadership has changed %d times", w.check.established-established)
	}
}

// Rule stuck-leader-steps-aside: the others are a quorum without it.
func TestLeaderWithAHangingDiskIsReplaced(t *testing.T) {
	w := distantCluster(t, 4, 2_000)
	old := w.leader()
	old.frozen = true
	w.await(t, "another server leads", func() bool { return w.check.leaderID != old.id })
}

// While all disks hang, no other server could lead better. A session that is being attached waits for them, and does not expire.
func TestAllDisksHang(t *testing.T) {
	w := distantCluster(t, 4, 2_000)
	w.runWithoutFaults()
	leader, established, session := w.leader(), w.check.established, w.sessionHolder.session
	for _, s := range w.servers {
		s.frozen = true
	}
	w.sessionHolder.disconnect()
	w.run(15_000_000)
	if w.leader() != leader || leader.engine.HealthProblem() == "" || !leader.engine.CommitsAreStalled() {
		t.Errorf("the leader has gone, or does not report its disk: %q", leader.engine.HealthProblem())
	}
	w.endFaults()
	w.run(3_000_000)
	report(t, Result{Err: w.err, Trace: w.lines})
	if w.sessionHolder.session != session || w.check.established != established || leader.engine.HealthProblem() != "" {
		t.Errorf("session %x, was %x; %d new leaders; %q", w.sessionHolder.session, session, w.check.established-established, leader.engine.HealthProblem())
	}
}

// A follower is cut off from the leader's port only, so it waits long for its leader. Its client must not.
func TestClientIsDisconnectedBeforeItsSessionExpires(t *testing.T) {
	for seed := range uint64(4) {
		w := distantCluster(t, seed+4, 300_000)
		w.runWithoutFaults()
		w.await(t, "a session", func() bool { return w.sessionHolder.hasSession })
		session := uint64(w.sessionHolder.session)
		w.network.cutOff(w.sessionHolder.conn.s, true, true, leaderPort)
		w.await(t, "the client is disconnected", func() bool { return !w.sessionHolder.hasSession })
		w.sessionHolder.stopped = true
		w.await(t, "the session expires", func() bool {
			leader := w.leader()
			if leader == nil {
				return false
			}
			_, lives := leader.state.Current().Tree.Session(session)
			return !lives
		})
	}
}

// A server that needs seconds for a sync counts as synced, but could not establish an epoch in time.
func TestPriorityNeedsAPromptDisk(t *testing.T) {
	w := distantCluster(t, 1, 2_000, 9, 0, 0)
	w.conditions.fsyncUs = []int64{1_900_000, 5_000, 5_000}
	before := w.check.established
	if w.check.leaderID == 1 {
		t.Fatal("server 1 leads from the start")
	}
	w.run(25_000_000)
	if report(t, Result{Err: w.err, Trace: w.lines}); w.check.established != before {
		t.Errorf("%d changes of leader", w.check.established-before)
	}
}

func TestDrainOfASlowLeader(t *testing.T) {
	w := distantCluster(t, 1, 500_000)
	w.conditions.fsyncUs = []int64{900_000, 900_000, 900_000}
	w.run(10_000_000)
	leader, c := w.leader(), w.clients[0]
	w.await(t, "the leader has the client", func() bool {
		if c.hasSession && c.conn.s != leader {
			c.disconnect()
		}
		return c.hasSession && len(c.calls) > 0
	})
	ended := false
	leader.engine.Drain(func(complete bool) {
		if ended = true; !complete || leader.core().IsLeader() {
			t.Errorf("complete %v, still leads %v", complete, leader.core().IsLeader())
		}
	})
	w.await(t, "the client has left", func() bool {
		if leader.hasClients() && !leader.core().CanPropose() {
			t.Fatal("the leader hands over before its client has left")
		}
		return !leader.hasClients()
	})
	if _, epoch := leader.core().Leader(); epoch != leader.core().Last().Epoch() || len(w.check.deposed) > 0 {
		t.Errorf("the client has waited for a change of leader: epoch %d, deposed %v", epoch, w.check.deposed)
	}
	w.await(t, "the drain ends", func() bool { return ended })
}
