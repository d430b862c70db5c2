package zab

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestDoubt(t *testing.T) {
	for want, c := range map[string]struct {
		server zxid.ServerID
		happen func(*script)
	}{
		"":                 {3, func(*script) {}},
		"is not connected": {3, func(s *script) { s.LinkDown(3) }},
		"does not answer":  {3, func(s *script) { s.now += s.opt.Timing.Peer + 1 }},
		"is catching up":   {3, func(s *script) { s.LinkDown(3); s.LinkUp(3, 3, Incarnation{3}) }},
		"has a stuck disk": {1, func(s *script) { s.Propose(write); s.Ready(); s.now += 2 * s.opt.Timing.Disk }},
		"did not get a new write on its disk in time": {3, func(s *script) { s.ahead(1) }},
		"is not in sync": {3, func(s *script) {
			s.ahead(1)
			s.timeFollowers()
			s.now += 3 * s.opt.Timing.Disk
			s.lead.peer(3).heard = s.now
		}},
		"has a new data directory, which cannot vote yet": {3, func(s *script) { s.lead.peer(3).incarnation = Incarnation{9} }},
	} {
		s := servingLeader(t)
		c.happen(s)
		if got := s.Doubt(c.server, s.Last()); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
