package zab

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
)

// tickUntilNotServing ticks at the times that next returns, until the server stops serving. It returns that time, and the number
// of ticks.
func tickUntilNotServing(s *scriptedServer, next func() clock.Millis) (end clock.Millis, ticks int) {
	for s.Serving() && ticks < 10_000 {
		s.Tick(max(next(), s.now+1))
		s.run()
		ticks++
	}
	return s.now, ticks
}

func TestIdlingDelaysNoTimeout(t *testing.T) {
	for role, serving := range map[string]func(*testing.T) *scriptedServer{"leader": servingLeader, "follower": servingFollower} {
		busy := serving(t)
		want, _ := tickUntilNotServing(busy, func() clock.Millis { return 0 })

		idle := serving(t)
		got, ticks := tickUntilNotServing(idle, func() clock.Millis {
			return min(idle.RestsUntil(), idle.now+clock.PauseMax)
		})
		if got != want || ticks > 15 {
			t.Errorf("the %s gives up at %d ms after %d ticks; want %d ms, and at most 15 ticks", role, got, ticks, want)
		}
	}
}

func TestLeaderDoesNotIdleDuringAWrite(t *testing.T) {
	s := servingLeader(t)
	s.Tick(s.now + 1)
	s.Propose(func(dst []byte) []byte { return append(dst, 1) })
	s.run()
	if until := s.RestsUntil(); until != s.now {
		t.Errorf("it idles for %d ms while a record is not committed", until-s.now)
	}
	s.acknowledgeFrom(s.last, 2)
	if until := s.RestsUntil(); until != s.lead.nextPing {
		t.Errorf("it idles until %d ms, want the next ping at %d", until, s.lead.nextPing)
	}
}
