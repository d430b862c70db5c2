package clients

import (
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/worker"
)

// answerRemaining continues where advance stopped. Only the sender calls it.
func (c *Conn) answerRemaining() {
	c.mu.Lock()
	canAnswer := c.flow.Deferred() && !c.outputFull()
	if !canAnswer {
		c.endQueuePermit()
	}
	c.mu.Unlock()
	if !canAnswer {
		return // the client must read first; then sendAll queues it again
	}
	c.s.state.RLock()
	c.mu.Lock()
	c.checkLeaseOfQueue()
	if c.stage < draining {
		c.advance()
	}
	c.endQueuePermit()
	c.mu.Unlock()
	c.s.state.RUnlock()
}

// endQueuePermit releases the permit for a queued read, once that is granted. mu is held.
func (c *Conn) endQueuePermit() {
	if p := c.out.permit; p != nil && p.granted.Load() {
		c.out.permit = nil
		p.release()
	}
}

// sender is the worker that sends the event loop's replies, so that the loop can continue with the next
// batch. It also answers requests that waited for space in the output, and closes connections when clients leave too much
// unread, or have too many watches.
type sender struct {
	wake     func()
	shed     func()
	mustShed atomic.Bool // shed must be called

	mu     sync.Mutex
	queue  []*Conn
	closed bool

	batch []*Conn // used only by the worker
	next  int
}

func (s *sender) add(conns ...*Conn) {
	s.mu.Lock()
	s.queue = append(s.queue, conns...)
	s.mu.Unlock()
	s.wake()
}

// close ends the worker when its queue is empty.
func (s *sender) close() {
	s.mu.Lock()
	s.closed = true
	s.mu.Unlock()
	s.wake()
}

func (s *sender) Step() worker.Next {
	mustShed := s.mustShed.Swap(false)
	if mustShed {
		s.shed()
	}
	if s.next == len(s.batch) {
		clear(s.batch)
		s.mu.Lock()
		s.batch, s.queue = s.queue, s.batch[:0] // swap the buffers
		s.next = 0
		closed := s.closed
		s.mu.Unlock()
		switch {
		case len(s.batch) > 0:
		case closed:
			return worker.Next{State: worker.Done}
		default:
			return worker.Next{State: worker.Parked}
		}
	}
	c := s.batch[s.next]
	s.next++
	c.answerRemaining()
	c.send()
	return worker.Next{}
}
