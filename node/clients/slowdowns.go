package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
)

// Slow puts a slowdown in force. It replaces a slowdown with the same name.
func (s *Service) Slow(d Slowdown) error {
	defer s.wakeSlowed()
	return s.slowdowns.Set(d, s.host.Now())
}

// Release ends a slowdown, and reports whether it was in force.
func (s *Service) Release(name string) bool {
	defer s.wakeSlowed()
	return s.slowdowns.Release(name)
}

// Slowdowns returns the slowdowns in force.
func (s *Service) Slowdowns() []Slowdown { return s.slowdowns.List(s.host.Now()) }

// endSlowdowns removes the slowdowns that have expired.
func (s *Service) endSlowdowns(now time.Duration) {
	for _, name := range s.slowdowns.Expire(now) {
		s.opt.Log.Info().Str("target", clientlog.Escaped([]string{name})).Msg("clients are no longer slowed, because the time is over")
	}
}

// wakeSlowed makes waiting connections look at the slowdowns again.
func (s *Service) wakeSlowed() {
	for _, c := range s.conns.All() {
		c.notify(flowcontrol.SlowdownChanged)
	}
}
