package clients

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Slowdown limits the requests and new sessions of some clients for a time. They share the rate, so more connections do not help
// them. Their requests wait, and none fails. Each connection still gets an answer in a fifth of its session's timeout, so that its
// client does not give it up, and the confirmations of leases pass.
type Slowdown struct {
	Name    string
	Matches func(tree.Client) bool
	Rate    float64       // requests per second
	Left    time.Duration // how long it stays in force
}

// slowdownsMax limits the slowdowns in force.
const slowdownsMax = 100

type slowdown struct {
	Slowdown
	until time.Duration
	next  time.Duration // when the next request may pass; slowdowns.mu guards it
}

// slowdowns holds those in force. Its lock may be taken while any other is held.
type slowdowns struct {
	mu   sync.Mutex
	list atomic.Pointer[[]*slowdown] // replaced, never changed; nil for none
}

func (s *slowdowns) all() []*slowdown {
	if list := s.list.Load(); list != nil {
		return *list
	}
	return nil
}

// remove removes and returns the slowdowns for which drop returns true. mu is held.
func (s *slowdowns) remove(drop func(*slowdown) bool) (removed []*slowdown) {
	var kept []*slowdown
	for _, d := range s.all() {
		if drop(d) {
			removed = append(removed, d)
		} else {
			kept = append(kept, d)
		}
	}
	if len(kept) == 0 {
		s.list.Store(nil)
	} else if len(removed) > 0 {
		s.list.Store(&kept)
	}
	return removed
}

// Slow puts a slowdown in force, in place of one with the same name.
func (s *Service) Slow(d Slowdown) error {
	table := &s.slowdowns
	defer s.wakeSlowed()
	table.mu.Lock()
	defer table.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(table.all()), func(old *slowdown) bool { return old.Name == d.Name })
	if len(list) >= slowdownsMax {
		return fmt.Errorf("%d addresses and identities are slowed, which is the limit; release some, or name a network", slowdownsMax)
	}
	list = append(list, &slowdown{Slowdown: d, until: s.host.Now() + d.Left})
	table.list.Store(&list)
	return nil
}

// Release ends a slowdown, and reports whether it was in force.
func (s *Service) Release(name string) bool {
	defer s.wakeSlowed()
	s.slowdowns.mu.Lock()
	defer s.slowdowns.mu.Unlock()
	return len(s.slowdowns.remove(func(d *slowdown) bool { return d.Name == name })) > 0
}

// Slowdowns returns those in force.
func (s *Service) Slowdowns() (list []Slowdown) {
	for _, d := range s.slowdowns.all() {
		if left := d.until - s.host.Now(); left > 0 {
			list = append(list, Slowdown{d.Name, d.Matches, d.Rate, left})
		}
	}
	return list
}

// endSlowdowns removes those whose time is over.
func (s *Service) endSlowdowns(now time.Duration) {
	s.slowdowns.mu.Lock()
	over := s.slowdowns.remove(func(d *slowdown) bool { return d.until <= now })
	s.slowdowns.mu.Unlock()
	for _, d := range over {
		s.opt.Log.Info().Str("target", escaped([]string{d.Name})).Msg("clients are no longer slowed, because the time is over")
	}
}

// wakeSlowed makes waiting connections look at the slowdowns again.
func (s *Service) wakeSlowed() {
	for _, c := range s.directory.all() {
		c.notify(flow.SlowdownChanged)
	}
}
