package zab

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestDoubtSaysWhyAVoterDoesNotCount(t *testing.T) {
	for want, test := range map[string]struct {
		server zxid.ServerID
		cause  func(*scriptedServer)
	}{
		"":                 {3, func(*scriptedServer) {}},
		"is not connected": {3, func(s *scriptedServer) { s.LinkDown(3) }},
		"does not answer":  {3, func(s *scriptedServer) { s.now += s.opt.Timing.Peer + 1 }},
		"is catching up":   {3, func(s *scriptedServer) { s.LinkDown(3); s.LinkUp(3, 3, Incarnation{3}) }},
		"has a stuck disk": {1, func(s *scriptedServer) { s.Propose(write); s.Ready(); s.now += 2 * s.opt.Timing.Disk }},
		"did not get a new write on its disk in time": {3, func(s *scriptedServer) { s.commitWithoutServer3(1) }},
		"is not in sync": {3, func(s *scriptedServer) {
			s.commitWithoutServer3(1)
			s.timeFollowers()
			s.now += 3 * s.opt.Timing.Disk
			s.lead.peer(3).lastReceivedAt = s.now
		}},
		"has a new data directory, which cannot vote yet": {3, func(s *scriptedServer) { s.lead.peer(3).incarnation = Incarnation{9} }},
	} {
		s := servingLeader(t)
		test.cause(s)
		if got := s.Doubt(test.server, s.Last()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
