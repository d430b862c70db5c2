package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// While the leader changes, a server keeps its clients connected and holds their writes back. This is called a hold.
// This file has the faults that target these writes.

// interruptResendBarriers interrupts a server, and interrupts servers again when they send their barriers, the transactions with which
// they find out what became of their writes.
func (w *World) interruptResendBarriers(s *server, r *rand.Rand) {
	w.check.barrierBreaks, w.check.barrierRandom = 1+r.IntN(4), r
	w.interruptLeaderLink(s, r)
}

// interruptLeaderLink either resets the link from s to its leader, or makes the leader call an election.
func (w *World) interruptLeaderLink(s *server, r *rand.Rand) {
	if s.up && s.core().Linked() && r.IntN(3) > 0 {
		w.resetLink(s)
		return
	}
	w.withLeader(func(leader *server) {
		leader.runInLoop(func(r *replica.Replica) { r.CallElection() })
	})
}

func (w *World) resetLink(follower *server) {
	for _, id := range w.network.order {
		if l := w.network.links[id]; l != nil && l.a == follower {
			w.network.close(id)
		}
	}
}

// interruptOnBarrier interrupts a server that sends a barrier, before or after the barrier arrives.
func (ch *checker) interruptOnBarrier(s *server, sent []zab.Outbound) {
	if ch.barrierBreaks == 0 || !ch.w.faulty {
		return
	}
	for i := range sent {
		var txn tree.Transaction
		first, _, _ := tree.CutFramed(sent[i].M.Payload)
		if sent[i].M.Kind == replica.TransactionRequest && tree.DecodeTransaction(first, &txn) == nil && txn.IsBarrier() {
			ch.barrierBreaks--
			r := ch.barrierRandom
			s.later(r.Int64N(2_000), func() { ch.w.interruptLeaderLink(s, r) })
			return
		}
	}
}

// renewEpochWhileOtherLeads makes the leader renew its epoch slowly, so that writes queue up. In the meantime the others
// follow another leader, and then return to the first leader before it notices that they were gone.
func (w *World) renewEpochWhileOtherLeads(successor *server, _ *rand.Rand) {
	w.withLeader(func(first *server) {
		if successor == first || !successor.up || !successor.core().Eligible() {
			return
		}
		follow := func(leader *server) {
			for _, s := range w.servers {
				if s != first && w.faulty {
					s.runInLoop(func(r *replica.Replica) {
						// Tell the election that the first leader refuses connections. Without that report, the
						// election would prefer the first leader.
						r.Election().Refused(first.id)
						forceRole(r.Core(), s.id, leader.id)
					})
				}
			}
		}
		first.frozen = true
		first.runInLoop(func(r *replica.Replica) { r.Core().RenewAbove(r.Core().Last().Epoch()) })
		w.network.cutOff(first, true, true, electionPort)
		w.sched.after(100_000, func() { follow(successor) })
		w.sched.after(250_000, func() {
			first.unfreezeDisk()
			follow(first)
		})
		w.sched.after(400_000, func() {
			if w.faulty {
				w.network.reconnect(first)
			}
		})
	})
}

// forceRole makes a server lead, or follow another leader, without an election.
func forceRole(core *zab.Core, self, leader zxid.ServerID) {
	core.Leave("it was given another leader")
	if self != leader {
		core.FollowSuccessor(leader)
	} else if core.Eligible() {
		core.Lead()
	}
}

// scheduleTransparentFailovers changes the leader of a healthy cluster and resets its links, while there are no faults. No
// client may lose its connection, or wait long for a reply.
func (w *World) scheduleTransparentFailovers(r *rand.Rand) {
	if w.mode == Liveness {
		return
	}
	for i := range int64(3) {
		w.sched.after(500_000+i*1_000_000, func() {
			w.check.mustHideFailover = true
			if s := w.servers[r.IntN(len(w.servers))]; r.IntN(2) == 0 {
				w.trace("server %d is interrupted", s.id)
				w.interruptLeaderLink(s, r)
			} else {
				w.withLeader(func(s *server) { s.runInLoop(func(r *replica.Replica) { r.TransferLeadership(0) }) })
			}
		})
	}
}

// mustKeepClients reports whether a server must keep its clients connected even while it has no leader. Servers are
// excused for a short time after a leader has sent a snapshot, because a server that receives one disconnects its
// clients.
func (s *server) mustKeepClients() bool {
	ch := s.w.check
	return ch.mustHideFailover && s.w.sched.now-ch.snapshotSentAt > 3_000_000 && s.admittedByEveryLeader()
}

// admittedByEveryLeader reports whether every leader must let this server follow. A server that is not a member and has
// used no token may follow only a leader whose node table lists it (rule one-token-one-server).
func (s *server) admittedByEveryLeader() bool {
	cfg := s.w.newestCommittedConfig()
	if cfg == nil || !s.up || cfg.Member(s.id) != nil ||
		roster.JoinPermissionOf(s.state.Current().Tree, zab.Incarnation(s.dataDirIncarnation()), nil, s.WallMs()) == roster.LetIn {
		return true
	}
	return !slices.ContainsFunc(cfg.Members, func(m zab.Member) bool { return s.w.servers[m.ID-1].table.row(s.id) == nil })
}

// hasClients reports whether this server keeps the connection of a client with a session.
func (s *server) hasClients() bool {
	return slices.ContainsFunc(s.sockets, func(sock *socket) bool {
		return sock.c.conn == sock && sock.c.hasSession && !sock.ended && len(sock.unsent) == 0
	})
}
