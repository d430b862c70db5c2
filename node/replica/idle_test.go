package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab"
)

func TestIdlingDelaysNoExpiry(t *testing.T) {
	const session = 7
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	leader.tick()
	leader.expiry.discountPause(13) // so that the deadline is not the time of a ping
	leader.expiry.add(session, 1000, leader.now)
	want := leader.expiry.pausedFor + leader.expiry.granularity*clock.Millis(leader.expiry.sessions[session].bucket)

	ticks := 0
	for ; leader.expiry.sessions[session] != nil && ticks < 2000; ticks++ {
		leader.now = max(leader.NextDeadline(), leader.now+1)
		leader.Tick(leader.now, int64(leader.now))
		leader.ready()
	}
	if leader.now != want || ticks > 50 {
		t.Errorf("the session expires at %d ms after %d ticks; want %d ms, and at most 50 ticks", leader.now, ticks, want)
	}
}

func TestLeaderDoesNotIdleWhileItReaps(t *testing.T) {
	s := newLoneLeader(t, zab.DefaultCounterLimit)
	s.tick()
	if s.NextDeadline() <= s.now {
		t.Fatal("an idle leader does not rest")
	}
	s.reaper.idle = []string{"/container"}
	if until := s.NextDeadline(); until > s.now {
		t.Errorf("it idles for %d ms", until-s.now)
	}
}
