// Package slowdown limits the rate of the clients that an operator has named.
//
// Contract. A slowed request waits, and never fails. No connection waits so long that its client hangs up or loses a
// lock. The lock of a Table may be taken while any other is held. The caller guards a RateLimiter with the same lock as the
// connection's identity.Client.
package slowdown

import (
	"fmt"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/tree"
)

// Slowdown limits the requests and new sessions of some clients for a time. These clients share the rate, so more
// connections do not help them. Their requests wait, and none fails. Each connection still gets a reply within a fifth
// of its session's timeout, so that its client does not hang up. Requests that confirm that a lock is still held are
// not slowed.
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
	next  time.Duration // when the next request may pass; Table.mu guards it
}

// Table holds the slowdowns in force.
type Table struct {
	mu   sync.Mutex
	list atomic.Pointer[[]*slowdown] // replaced, never changed; nil for none
}

func (s *Table) all() []*slowdown {
	if list := s.list.Load(); list != nil {
		return *list
	}
	return nil
}

// remove removes and returns the slowdowns for which drop returns true. mu is held.
func (s *Table) remove(drop func(*slowdown) bool) (removed []*slowdown) {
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

// timerSlack is how far in the past a slot may lie. It lets requests catch up after a timer has fired late, which would
// otherwise lower the rate.
const timerSlack = 20 * time.Millisecond

// nextSlot returns when the next request may pass the slowdown d. The argument 'latest' is a deadline: a request whose
// slot would come later passes at the deadline instead, and does not count against the rate.
func (s *Table) nextSlot(d *slowdown, now, latest time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	slot := max(d.next, now-timerSlack, 1)
	latest = min(latest, d.until)
	if slot > latest {
		return latest
	}
	d.next = slot + time.Duration(float64(time.Second)/d.Rate)
	return slot
}

// Set puts a slowdown in force. It replaces a slowdown with the same name.
func (s *Table) Set(d Slowdown, now time.Duration) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	list := slices.DeleteFunc(slices.Clone(s.all()), func(old *slowdown) bool { return old.Name == d.Name })
	if len(list) >= slowdownsMax {
		return fmt.Errorf("%d addresses and identities are slowed, which is the limit; release some, or name a network", slowdownsMax)
	}
	list = append(list, &slowdown{Slowdown: d, until: now + d.Left})
	s.list.Store(&list)
	return nil
}

// Remove ends a slowdown, and reports whether it was in force.
func (s *Table) Remove(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.remove(func(d *slowdown) bool { return d.Name == name })) > 0
}

// List returns the slowdowns in force.
func (s *Table) List(now time.Duration) (list []Slowdown) {
	for _, d := range s.all() {
		if left := d.until - now; left > 0 {
			list = append(list, Slowdown{d.Name, d.Matches, d.Rate, left})
		}
	}
	return list
}

// Expire removes the slowdowns that have expired, and returns their names.
func (s *Table) Expire(now time.Duration) (names []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, d := range s.remove(func(d *slowdown) bool { return d.until <= now }) {
		names = append(names, d.Name)
	}
	return names
}
