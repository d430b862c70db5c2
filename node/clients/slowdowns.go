package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
)

// AddSlowdown puts a slowdown in force. It replaces a slowdown with the same name.
func (s *Service) AddSlowdown(d Slowdown) error {
	defer s.wakeThrottledConns()
	return s.slowdowns.Set(d, s.host.Now())
}

// RemoveSlowdown ends a slowdown, and reports whether it was in force.
func (s *Service) RemoveSlowdown(name string) bool {
	defer s.wakeThrottledConns()
	return s.slowdowns.Remove(name)
}

// Slowdowns returns the slowdowns in force.
func (s *Service) Slowdowns() []Slowdown { return s.slowdowns.List(s.host.Now()) }

// expireSlowdowns removes the slowdowns that have expired.
func (s *Service) expireSlowdowns(now time.Duration) {
	for _, name := range s.slowdowns.Expire(now) {
		s.opt.Log.Info().Str("target", clientlog.JoinEscaped([]string{name})).Msg("clients are no longer slowed, because the time is over")
	}
}

// wakeThrottledConns makes waiting connections look at the slowdowns again.
func (s *Service) wakeThrottledConns() {
	for _, c := range s.conns.All() {
		c.wakeIfAwaiting(flowcontrol.SlowdownChanged)
	}
}
