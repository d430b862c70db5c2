package sim

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// levelCluster returns servers that have a leader, and one client that only keeps its session.
func levelCluster(seed uint64, servers int) *World {
	w := newWorld(seed, Options{Mode: Lasting, Clients: 1})
	w.params.servers = servers
	w.params.spares = 0
	w.params.counterLimit = 1 << 31
	w.params.slowKind = ""
	w.build()
	w.conditions = conditions{}
	w.clients[0].user = idleWorkload{}
	w.repairUntilServing(w.servers, w.randomStream(8))
	w.run(2_000_000)
	return w
}

// handTo makes a server the leader, and lets the others catch up.
func (w *World) handTo(t *testing.T, id zxid.ServerID) {
	t.Helper()
	w.leader().runInLoop(func(r *replica.Replica) { r.TransferLeadership(id) })
	w.await(t, "the hand-over", func() bool { return w.leader() == w.servers[id-1] })
	w.run(500_000)
}

func TestHighestNumberLeadsNext(t *testing.T) {
	const rounds = 20
	for _, servers := range []int{3, 5} {
		for _, how := range departures {
			t.Run(fmt.Sprintf("%d servers after %s", servers, how), func(t *testing.T) {
				w := levelCluster(4, servers)
				r := w.randomStream(87)
				checked := 0
				for range rounds {
					w.handTo(t, zxid.ServerID(1+r.IntN(servers)))
					w.network.delayMax = []int64{1_000, 10_000}[r.IntN(2)] // so that some servers notice late
					if w.requireHighestRankWinsElection(how, r) {
						checked++
					}
					w.run(1_000_000)
					w.repairUntilServing(w.servers, r)
					report(t, Result{Err: w.err, Trace: w.lines})
				}
				require.Greater(t, checked, rounds/2, "the rule applied too rarely")
			})
		}
	}
}

// The shell opens a session just before it calls an election. A slower disk must not cost a server its rank.
func TestCalledElectionWaitsForTheLastWrite(t *testing.T) {
	for _, leader := range []zxid.ServerID{1, 3} {
		w := levelCluster(4, 3)
		w.handTo(t, leader)
		highest, before := w.servers[2], w.leader().core().Last()
		highest.frozen = true
		w.clients[0].create("/last", wire.FlagPersistent, &call{kind: "create", onReply: w.clients[0].expectOKOr()})
		w.await(t, "the commit", func() bool { return w.leader().core().Committed() > before })
		w.leader().runInLoop(func(r *replica.Replica) { r.CallElection() })
		w.run(100_000)
		highest.unfreezeDisk()
		require.Equal(t, highest.id, w.awaitSuccessor(highest.core().Last()).id)
	}
}

func TestCalledElectionPassesOverAFrozenDisk(t *testing.T) {
	w := levelCluster(4, 3)
	w.handTo(t, 1)
	before := w.leader().core().Last()
	w.servers[2].frozen = true
	w.clients[0].create("/last", wire.FlagPersistent, &call{kind: "create", onReply: w.clients[0].expectOKOr()})
	w.await(t, "the commit", func() bool { return w.leader().core().Committed() > before })
	w.leader().runInLoop(func(r *replica.Replica) { r.CallElection() })
	took := w.await(t, "server 2 leads", func() bool { return w.leader() == w.servers[1] })
	require.Less(t, took, int64(1_000_000))
}
