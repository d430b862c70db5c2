package clients

import (
	"encoding/binary"
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Slowdown limits the requests and new sessions of some clients for a time. They share the rate, so more connections do not help
// them. Their requests wait, and none fails. Each connection still gets an answer in a fifth of its session's timeout, so that its
// client does not give it up.
type Slowdown struct {
	Name    string
	Matches func(tree.Client) bool
	Rate    float64 // a second
	Left    time.Duration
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
	l := &s.slowdowns
	defer s.wakeSlowed()
	l.mu.Lock()
	defer l.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(l.all()), func(old *slowdown) bool { return old.Name == d.Name })
	if len(list) >= slowdownsMax {
		return fmt.Errorf("%d addresses and identities are slowed, which is the limit; release some, or name a network", slowdownsMax)
	}
	list = append(list, &slowdown{Slowdown: d, until: s.host.Now() + d.Left})
	l.list.Store(&list)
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
		c.mu.Lock()
		if c.pace.due != 0 {
			c.resume()
		}
		c.mu.Unlock()
	}
}

// pace says how a connection is slowed. The goroutine that steps it changes it, with Conn.mu held.
type pace struct {
	among      *[]*slowdown  // when by was chosen
	identities int           // the length of the idList then
	by         *slowdown     // the strictest that matches; nil for none
	due        time.Duration // of the next request; 0 if it has no turn yet
	alarm      time.Duration // when to step again, if the current step waits for due
}

// mustWait reports whether the next request waits until c.pace.due. mu is held.
func (c *Conn) mustWait(request []byte) bool {
	if c.s.slowdowns.list.Load() == nil && c.pace.among == nil {
		return false
	}
	if len(request) >= wire.RequestHeaderBytes {
		if op := wire.OpCode(int32(binary.BigEndian.Uint32(request[4:]))); op == wire.OpPing || op == wire.OpCloseSession {
			return false
		}
	}
	return c.slowed(c.timeoutMs)
}

// sessionMustWait is mustWait for a new session. If it returns true, the connection waits.
func (c *Conn) sessionMustWait(h *hello) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if h.session != 0 || h.submitted || c.connected || c.stage >= draining || !c.slowed(h.timeoutMs) {
		return false
	}
	c.wait()
	return true
}

// timerSlack is how far requests may catch up, because timers are late.
const timerSlack = 20 * time.Millisecond

func (c *Conn) slowed(timeoutMs int32) bool {
	p, now := &c.pace, c.s.host.Now()
	if list := c.s.slowdowns.list.Load(); list != p.among || len(c.idList) != p.identities {
		c.chooseSlowdown(list)
	}
	if p.by == nil {
		return false
	}
	if p.due == 0 {
		c.s.slowdowns.mu.Lock()
		turn := max(p.by.next, now-timerSlack, 1)
		if p.due = min(turn, now+time.Duration(timeoutMs)*time.Millisecond/5, p.by.until); p.due == turn {
			p.by.next = turn + time.Duration(float64(time.Second)/p.by.Rate)
		}
		c.s.slowdowns.mu.Unlock()
	}
	if now >= p.due {
		p.due = 0
		return false
	}
	p.alarm = p.due
	c.waitsForServer.Store(true)
	return true
}

func (c *Conn) chooseSlowdown(list *[]*slowdown) {
	was, client := c.pace, tree.ClientOf(c.idList)
	c.pace = pace{among: list, identities: len(c.idList)}
	if list == nil || c.from.Internal {
		return
	}
	for _, d := range *list {
		if d.Matches(client) && (c.pace.by == nil || d.Rate < c.pace.by.Rate) {
			c.pace.by = d
		}
	}
	if c.pace.by == was.by {
		c.pace.due = was.due
	}
}
