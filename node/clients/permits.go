package clients

import (
	"math"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
)

// Each step has a budget, but thousands of clients can ask for a costly step at the same moment. The event loop would wait behind all
// of them, for the state's lock and for a processor, and its server would lose its leadership. So a costly step needs a
// permit, for which the connection waits without any lock. Pings, writes and single short reads need none.

// semaphore hands out permits in the order of the requests.
type semaphore struct {
	reason    flow.Reason // for which connections wait
	closed    func() bool // reports that no permit may be granted now; may be nil. Call grant when that changes
	contended atomic.Bool // requests are waiting

	mu      sync.Mutex
	free    int
	waiting []*permit
}

// permit is an entry in a semaphore's queue, and once it is granted, the right to make one costly step.
type permit struct {
	from     *semaphore
	wake     func() // called when it is granted; it must take no lock of a connection
	granted  atomic.Bool
	returned bool // from.mu guards it
}

// init sets the number of permits; 0 for no limit.
func (s *semaphore) init(permits int, reason flow.Reason) {
	s.reason = reason
	s.free = permits
	if permits == 0 {
		s.free = math.MaxInt
	}
}

// request queues a request for a permit. wake is called even if the permit is granted at once.
func (s *semaphore) request(wake func()) *permit {
	p := &permit{from: s, wake: wake}
	s.mu.Lock()
	s.waiting = append(s.waiting, p)
	s.contended.Store(true) // before grant asks closed, so that a caller that changes it sees the request
	s.mu.Unlock()
	s.grant()
	return p
}

// release gives a permit back, or withdraws the request for it.
func (p *permit) release() {
	s := p.from
	s.mu.Lock()
	p.returned = true
	p.wake = nil // the queue must not keep a connection alive that has ended
	if p.granted.Load() {
		s.free++
	}
	s.mu.Unlock()
	s.grant()
}

// grant grants the oldest requests while there are permits.
func (s *semaphore) grant() {
	for s.contended.Load() {
		wake := s.grantOne()
		if wake == nil {
			return
		}
		wake()
	}
}

func (s *semaphore) grantOne() (wake func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for wake == nil && len(s.waiting) > 0 {
		first := s.waiting[0]
		if !first.returned {
			if s.free == 0 || s.closed != nil && s.closed() {
				break
			}
			s.free--
			first.granted.Store(true)
			wake = first.wake
		}
		s.waiting[0] = nil
		s.waiting = s.waiting[1:]
	}
	s.contended.Store(len(s.waiting) > 0)
	return wake
}

// acquire returns flow.None if this step has a permit of s. Otherwise the connection requests one, and must pause for the returned
// reason. Only the goroutine that steps the connection calls it.
func (c *Conn) acquire(s *semaphore) flow.Reason {
	if c.permit == nil || c.permit.from != s {
		c.releasePermit()
		c.permit = s.request(c.socket.Wake)
	} else if c.permit.granted.Load() {
		return flow.None
	}
	c.keepsPermit = true
	return s.reason
}

// endPermit is called at the end of each step. A permit is good for one step, including what that sends, and a connection
// stays in the semaphore's queue only for as long as each step asks again.
func (c *Conn) endPermit() {
	if !c.keepsPermit {
		c.releasePermit()
	}
	c.keepsPermit = false
}

func (c *Conn) releasePermit() {
	if c.permit != nil {
		c.permit.release()
		c.permit = nil
	}
}

// initPermits divides the processors. Watches have one lock, so more than one permit for them would only make more connections wait
// with the state locked. But dropping watches frees the memory that renewals need, so it does not wait behind them.
func (s *Service) initPermits() {
	s.watchPermits.init(min(s.opt.CostlySteps, 1), flow.WatchPermit)
	s.dropPermits.init(min(s.opt.CostlySteps, 1), flow.WatchPermit)
	s.readPermits.init(s.opt.CostlySteps, flow.ReadPermit)
	s.replyPermits.init(s.opt.CostlySteps, flow.ReplyMemory)
	s.replyPermits.closed = s.replyMemoryIsLow

	// Pipelines leave a processor free even if there are only two. The links wait until all connections that were woken before them have
	// run, and on that processor each of these only takes a moment to pause.
	s.pipelinePermits.init(max(s.opt.CostlySteps-1, min(s.opt.CostlySteps, 1)), flow.PipelinePermit)
	s.pipelinePermits.closed = s.replyMemoryIsLow
}

// manyWatchesBytes returns the size of a request or of a connection's watches above which changing them needs a permit.
func (s *Service) manyWatchesBytes() int { return s.opt.LongBytes / 16 }
