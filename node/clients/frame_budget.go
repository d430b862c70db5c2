package clients

import (
	"slices"
	"sync"
	"sync/atomic"
	"time"
	"unsafe"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/node/worker"
)

// A request takes memory in three places before it is answered, and each has a limit for all clients together: the
// frame budget for long frames that are being received, the queues for requests that wait for earlier ones, and the
// admission for writes in flight. At a limit the server stops reading, so the bytes wait in the client. Short requests,
// such as pings and those of locks, pass all three (decision 33).

// frameBudget grants memory for frames that do not fit into a connection's ordinary buffer, in the order of the claims.
type frameBudget struct {
	bytesMax  int
	contended atomic.Bool // claims are waiting

	mu      sync.Mutex
	bytes   int // of the granted claims
	granted []*claim
	waiting []*claim
}

// frameBudgets has a budget for each size of frames, so that none waits behind much longer ones, whose clients may be slow.
type frameBudgets struct {
	small           frameBudget // up to inputBytes; these need a claim only while memory is short
	medium          frameBudget // up to mediumFrameBytes
	large           frameBudget
	unauthenticated frameBudget // of any size, for connections without a session or a required login
}

// mediumFrameBytes is enough for a setWatches of the Java client.
const mediumFrameBytes = 160 << 10

// init gives bytesMax to large frames, and smaller shares to the others.
func (b *frameBudgets) init(bytesMax int) {
	b.small.bytesMax = bytesMax / 16
	b.medium.bytesMax = bytesMax / 4
	b.large.bytesMax = bytesMax
	b.unauthenticated.bytesMax = unauthenticatedBytesMax
}

func (b *frameBudgets) all() [4]*frameBudget {
	return [...]*frameBudget{&b.small, &b.medium, &b.large, &b.unauthenticated}
}

// contended reports whether the frames of clients with a session wait for memory.
func (b *frameBudgets) contended() bool {
	return b.small.contended.Load() || b.medium.contended.Load() || b.large.contended.Load()
}

// unauthenticatedBytesMax is the budget for long frames of clients that have not logged in yet. Only a Kerberos ticket needs it.
const unauthenticatedBytesMax = 256 << 10

// claim is a connection's request for the memory of one frame.
type claim struct {
	conn        *Conn
	frameBudget *frameBudget
	bytes       int
	granted     atomic.Bool
	silentSince atomic.Int64 // since when the frame has waited for its client to send or to read; 0 while it does not
}

// stalledAfter is how long a client may neither send nor read while others wait for its memory.
const stalledAfter = 5 * time.Second

func (b *frameBudget) add(cl *claim) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.waiting = append(b.waiting, cl)
	b.grant()
}

// remove ends a claim, whether or not it was granted, and wakes the connections that get its memory.
func (b *frameBudget) remove(cl *claim) {
	isClaim := func(other *claim) bool { return other == cl }
	b.mu.Lock()
	if cl.granted.Load() {
		b.bytes -= cl.bytes
		b.granted = slices.DeleteFunc(b.granted, isClaim)
	} else {
		b.waiting = slices.DeleteFunc(b.waiting, isClaim)
	}
	next := b.grant()
	b.mu.Unlock()
	for _, c := range next {
		c.socket.Wake()
	}
}

// grant grants the oldest claims that fit, and returns their connections. A single claim always fits. mu is held.
func (b *frameBudget) grant() (conns []*Conn) {
	for len(b.waiting) > 0 {
		first := b.waiting[0]
		if b.bytes > 0 && b.bytes+first.bytes > b.bytesMax {
			break
		}
		b.waiting[0] = nil
		b.waiting = b.waiting[1:]
		b.bytes += first.bytes
		b.granted = append(b.granted, first)
		first.granted.Store(true)
		conns = append(conns, first.conn)
	}
	b.contended.Store(len(b.waiting) > 0)
	return conns
}

// isBusy reports whether more than half of the budget is taken, or claims wait for it.
func (b *frameBudget) isBusy() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.bytes > b.bytesMax/2 || len(b.waiting) > 0
}

// stalled returns the claims whose clients send nothing although others wait for the memory.
func (b *frameBudget) stalled(now time.Duration) (list []*claim) {
	if !b.contended.Load() {
		return nil
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, cl := range b.granted {
		since := time.Duration(cl.silentSince.Load())
		if since > 0 && now-since >= stalledAfter {
			list = append(list, cl)
		}
	}
	return list
}

// closeStalled closes the connections that keep others from sending long requests. Their sessions continue.
func (s *Service) closeStalled(now time.Duration) {
	var stalled []*claim
	for _, budget := range s.frameBudgets.all() {
		stalled = append(stalled, budget.stalled(now)...)
	}
	for _, cl := range stalled {
		cl.silentSince.Store(0)
		s.Counters.SlowClosed.Add(1)
		s.refused("a client was disconnected, because it paused in the middle of a long request while others waited for memory",
			refusal{client: cl.conn.remote, size: int64(cl.bytes), metric: "slow_connections_closed"})
		cl.conn.abort()
	}
}

// moreOfLongFrame asks for more of a frame that does not fit into the buffer, as soon as there is memory for all of it.
func (c *Conn) moreOfLongFrame() worker.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= draining {
		return c.endInput()
	}
	if reason := c.frameMustWait(); reason != flow.None {
		return c.pause(reason)
	}
	c.claim.awaitClient()
	return worker.Input
}

// awaitClient notes that the frame keeps its memory until the client does something.
func (cl *claim) awaitClient() { cl.silentSince.Store(int64(max(cl.conn.s.host.Now(), 1))) }

// ownFrameBudget returns the budget from which the connection claims memory. A client needs to send only four bytes to make
// a claim, so clients without a session or a required login must not compete with the others. mu is held.
func (c *Conn) ownFrameBudget() *frameBudget {
	switch {
	case !c.connected, !c.admitted && !c.isAdmitted(auth.UseTree):
		return &c.s.frameBudgets.unauthenticated
	case c.in.need <= inputBytes:
		return &c.s.frameBudgets.small
	case c.in.need <= mediumFrameBytes:
		return &c.s.frameBudgets.medium
	}
	return &c.s.frameBudgets.large
}

// endClaim releases the claim and the buffer of a long frame, once that is handled or dropped.
func (c *Conn) endClaim() {
	if len(c.in.bytes()) > 0 {
		return
	}
	c.in.free()
	c.claim.frameBudget.remove(c.claim)
	c.claim = nil
}

// queueUnit is the step in which queues are counted, so that short queues need not update the shared counter.
const queueUnit = 16 << 10

// countQueue updates Service.queued. Writes in flight are not part of it, because the admission counts them. mu is held.
func (c *Conn) countQueue() {
	waiting := c.queue.len() - c.queue.writes
	bytes := (c.queue.bytes + waiting*int(unsafe.Sizeof(request{}))) &^ (queueUnit - 1)
	if bytes != c.queued {
		c.s.queued.Add(int64(bytes - c.queued))
		c.queued = bytes
	}
}

// queuesFull reports whether the queues of all connections together are beyond their limit.
func (s *Service) queuesFull() bool { return s.queued.Load() > int64(2*s.admission.bytesMax) }
