package clients

import (
	"cmp"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
)

// stalledAfter is how long a client may stall while others wait for the memory that it holds. A client stalls if it
// stops sending in the middle of a long request, or stops reading its replies.
const stalledAfter = 5 * time.Second

// closeStalledSenders closes the connections that keep others from sending long requests. Their sessions continue.
func (s *Service) closeStalledSenders(now time.Duration) {
	if !s.frames.Admitted.Contended() && !s.frames.Unauthenticated.Contended() {
		return
	}
	for _, c := range s.conns.All() {
		c.mu.Lock()
		if bytes := c.frame.StalledBytes(now - stalledAfter); bytes > 0 && c.stage != closed {
			c.client.LogRefusal(clientlog.StalledSender, clientlog.Details{Size: int64(bytes)})
			c.abortLocked()
		}
		c.mu.Unlock()
	}
}

// closeStalledReaders helps the reads that wait for memory. It lowers the claims of clients that have read their earlier
// replies, so that they are served sooner. It closes the connections of clients that hold memory with unread replies,
// and have stopped reading.
func (s *Service) closeStalledReaders(now time.Duration) {
	memory := s.unread.Budget()
	if !memory.Contended() {
		return
	}
	for _, c := range s.conns.All() {
		c.mu.Lock()
		c.shrinkReplyClaim()
		holdsReplies := c.out.RetainedBytes() > 0 && c.out.ReplyBytes() > 0
		if holdsReplies && memory.Exhausted() && c.out.StalledFor(c.delivery.UndeliveredBytes(), now) >= stalledAfter {
			c.client.LogRefusal(clientlog.StalledReader, clientlog.Details{Size: c.out.RetainedBytes()})
			c.abortLocked()
		}
		c.mu.Unlock()
	}
}

// closeSlowestReaders closes the connections with the most unread output until the total is within the limit. Reads are paused
// well below that limit, so only output that cannot wait, such as watch events, makes this necessary.
func (s *Service) closeSlowestReaders() {
	if !s.unread.Overflows() {
		return
	}
	list := slices.DeleteFunc(s.conns.All(), func(c *Conn) bool { return c.out.RetainedBytes() == 0 })
	slices.SortStableFunc(list, func(a, b *Conn) int { return cmp.Compare(b.out.RetainedBytes(), a.out.RetainedBytes()) })
	for _, c := range list {
		if !s.unread.Overflows() {
			return
		}
		c.client.LogRefusal(clientlog.MostUnread, clientlog.Details{Size: c.out.RetainedBytes(), Limit: s.opt.UnreadBytesMax})
		c.abort()
	}
}
