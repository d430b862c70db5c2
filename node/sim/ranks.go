package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file checks the rule of the bully election: if the servers are idle, have equal logs, and nothing else fails,
// the server with the highest number becomes the next leader (rule highest-rank-first).

// departure is a way in which a leader loses its leadership.
type departure string

const (
	calledElection departure = "a called election"
	killedLeader   departure = "a kill"
	stoppedLeader  departure = "a stop"
)

var departures = []departure{calledElection, killedLeader, stoppedLeader}

// maybeCheckElectionRanking checks the rule at the end of a run. All servers have just restarted, so none remembers a failure of another.
func (w *World) maybeCheckElectionRanking(r *rand.Rand) {
	if w.err != nil || len(w.copies) > 0 || !w.repairUntilServing(w.servers, r) {
		return
	}
	w.run(2_000_000) // until the election penalties from the restart have expired
	w.requireHighestRankWinsElection(departures[r.IntN(len(departures))], r)
}

// requireHighestRankWinsElection makes the leader depart, and checks which server leads next. It returns false if the rule did not
// apply, because the servers' logs differed, or because the others could not form a quorum without the leader.
func (w *World) requireHighestRankWinsElection(how departure, r *rand.Rand) bool {
	var leader *server
	w.withLeader(func(s *server) { leader = s })
	if leader == nil || w.err != nil {
		return false
	}
	level := leader.core().Last()
	voters := slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return !s.up || !s.core().Eligible() })
	if slices.ContainsFunc(voters, func(s *server) bool { return s.core().Durable() != level }) {
		return false
	}
	if how != calledElection {
		if !w.quorumWithout(map[*server]bool{leader: true}) {
			return false
		}
		voters = slices.DeleteFunc(voters, func(s *server) bool { return s == leader })
	}

	w.network.keepsElectionOrder = true
	w.endLeadership(leader, how, voters[r.IntN(len(voters))])
	next := w.awaitSuccessor(level)
	w.network.keepsElectionOrder = false
	if highest := voters[len(voters)-1]; next != nil && next != highest {
		w.fail("server %d leads after %s, although server %d has the same log (highest-rank-first)", next.id, how, highest.id)
	}
	return next != nil
}

// endLeadership ends a server's leadership in the given way. For calledElection, the argument 'asked' is the server to which
// the operator sends the request.
func (w *World) endLeadership(leader *server, how departure, asked *server) {
	w.trace("leader %d goes by %s", leader.id, how)
	end := func() {
		leader.stop()
		leader.fs.SimulateProcessDeath()
		w.network.onCrash(leader)
	}
	switch how {
	case calledElection:
		asked.runInLoop(func(r *replica.Replica) { r.CallElection() })
	case killedLeader:
		end()
	case stoppedLeader:
		leader.engine.Drain(func(bool) { leader.later(0, end) })
	}
}

// awaitSuccessor runs until a server leads in a later epoch than that of the given zxid, and returns that server. It
// returns nil if the former leader has ordered another record first, such as the end of a session, which may have
// changed the ranks.
func (w *World) awaitSuccessor(level zxid.Zxid) *server {
	for end := w.sched.now + recoverySecondsMax*1_000_000; w.err == nil; w.run(100) {
		for _, s := range w.servers {
			if !s.up {
				continue
			}
			last := s.core().Last()
			if last > level && last.Epoch() == level.Epoch() {
				return nil
			}
			if s.core().IsLeader() && last.Epoch() > level.Epoch() {
				return s
			}
		}
		if w.sched.now > end {
			w.fail("no server leads %d s after the leader went", recoverySecondsMax)
		}
	}
	return nil
}

// electionDelay returns how long a message to a server_port travels. The simulator normally lets these messages
// overtake each other, which a real connection does not. Their order affects only who wins an election, so
// keepsElectionOrder is set only while the winner is checked.
func (n *network) electionDelay(from, to *server) int64 {
	delay := n.delay(from, to)
	if !n.keepsElectionOrder {
		return delay
	}
	d := direction{from.id, to.id}
	n.lastElectionAt[d] = max(n.lastElectionAt[d], n.w.sched.now+delay)
	return n.lastElectionAt[d] - n.w.sched.now
}
