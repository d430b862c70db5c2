package sim

import (
	"math"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A voter whose disk is rolled back to an older copy breaks the assumptions of all other checks, so no run does that.
// Instead, the checker asks every server once a second whether it would accept such a voter.

// votingIncarnation returns the data directory that, according to s, holds the vote of the member with the given number.
// It returns zero if there is none, or if the members are changing.
func (s *server) votingIncarnation(id zxid.ServerID) zab.Incarnation {
	if len(s.inForce) != 1 {
		return zab.Incarnation{}
	}
	if m := s.inForce[0].Member(id); m != nil && m.Voter {
		return m.Incarnation
	}
	return zab.Incarnation{}
}

// noteVoterLastZxid records what an election message says about its sender's disk.
func (s *server) noteVoterLastZxid(from *server, last zxid.Zxid) {
	inc := zab.Incarnation(from.dataDirIncarnation())
	if s.votingIncarnation(from.id) == inc && !from.isCopy {
		s.progressOf[inc] = max(s.progressOf[inc], last)
	} else {
		delete(s.progressOf, inc)
	}
}

// checkOlderCopiesRefused checks that each server refuses a voter that starts with fewer records than it has reported
// earlier.
func (ch *checker) checkOlderCopiesRefused() {
	for _, s := range ch.w.servers {
		for _, voter := range ch.w.servers {
			if !s.up || s.isStalled(eventLoop) || voter.disk == nil {
				continue
			}
			inc := s.votingIncarnation(voter.id)
			reported := s.progressOf[inc]
			if reported <= 1 {
				continue
			}
			h := hello(voter, onServerPort)
			h.Cluster = s.inForce[0].Cluster
			h.Incarnation = inc
			h.Progress = reported - 1
			h.Boot = roster.NewRunID(math.MaxInt32, 0)
			if _, err := s.engine.CheckHello(&h); err == nil {
				ch.w.fail("server %d accepts a copy of server %d that lacks %s (copies-do-not-vote)", s.id, voter.id, reported)
			}
		}
	}
}
