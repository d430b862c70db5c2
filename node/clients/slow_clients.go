package clients

import (
	"cmp"
	"slices"
	"time"
)

// stalledAfter is how long a client may neither send nor read while others wait for its memory.
const stalledAfter = 5 * time.Second

// closeStalledSenders closes the connections that keep others from sending long requests. Their sessions continue.
func (s *Service) closeStalledSenders(now time.Duration) {
	if !s.frames.Contended() && !s.unauthenticatedFrames.Contended() {
		return
	}
	for _, c := range s.directory.all() {
		c.mu.Lock()
		frame := c.frame
		if frame.silentSince > 0 && now-frame.silentSince >= stalledAfter && frame.budget.Contended() && c.stage != closed {
			s.Counters.SlowClosed.Add(1)
			s.refused("a client was disconnected, because it paused in the middle of a long request while others waited for memory",
				refusal{client: c.remote, size: int64(frame.bytes), metric: "slow_connections_closed"})
			c.abortLocked()
		}
		c.mu.Unlock()
	}
}

// closeStalledReaders closes the connections whose unread output keeps the reads of others waiting, if their clients read nothing.
func (s *Service) closeStalledReaders(now time.Duration) {
	replies := s.unread.Replies()
	if !replies.Contended() {
		return
	}
	for _, c := range s.directory.all() {
		memory := c.out.Memory()
		if memory == 0 {
			continue
		}
		if !replies.Exhausted() {
			return
		}
		if c.observeReading(now) < stalledAfter {
			continue
		}
		s.Counters.SlowClosed.Add(1)
		s.refused("a client was disconnected, because it had stopped reading its replies while others waited for memory",
			refusal{client: c.remote, size: memory, metric: "slow_connections_closed"})
		c.abort()
	}
}

// observeReading returns for how long the calls have seen the client read nothing.
func (c *Conn) observeReading(now time.Duration) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.out.Stalled(c.inSocket(), now)
}

// shedOutput closes the connections with the most unread output until the rest is within the limit. Replies stop well
// below it, so this is for output that cannot wait.
func (s *Service) shedOutput() {
	if !s.unread.Overflows() {
		return
	}
	list := slices.DeleteFunc(s.directory.all(), func(c *Conn) bool { return c.out.Memory() == 0 })
	slices.SortStableFunc(list, func(a, b *Conn) int { return cmp.Compare(b.out.Memory(), a.out.Memory()) })
	for _, c := range list {
		if !s.unread.Overflows() {
			return
		}
		s.Counters.SlowClosed.Add(1)
		s.refused("a client was disconnected, because clients read too slowly and it had the most unread output", refusal{
			client: c.remote, size: c.out.Memory(), limit: s.opt.UnreadBytesMax, setting: "the machine's memory, GOMEMLIMIT",
			metric: "slow_connections_closed"})
		c.abort()
	}
}
