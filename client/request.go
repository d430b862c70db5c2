package client

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/sendorder"
	"github.com/zabkeeper/zabkeeper/wire"
)

// request is one frame to send, and its reply. Client.mu guards the field 'phase'. The other fields belong to the
// caller until the request is queued, and again once the channel 'done' is signaled.
type request struct {
	op       wire.OpCode
	xid      int32
	frame    []byte // length, header and body; Client.send fills in the xid
	phase    phase
	session  int       // the Client.sessionNumber of the only session in which it may be sent; 0 means any session
	began    time.Time // when it was first queued, if Options.AnswerTimeout is set
	timedOut bool      // it was sent, and that timeout has ended the wait for it
	sent     time.Time
	watch    *watchIntent                 // the reader registers it before it reads the next frame
	needs    wire.Extensions              // the server must have these
	onFinish func(body []byte, err error) // called when the request finishes, with Client.mu held
	done     chan struct{}                // receives one token when the request finishes
	body     []byte
	err      error
}

type phase uint8

const (
	phaseNew phase = iota
	phaseQueued
	phaseSent
	phaseAbandoned // sent, but the caller no longer waits
	phaseFinished
)

// newRequest returns a request whose frame has its header; the caller appends the record.
func (c *Client) newRequest(op wire.OpCode) *request {
	req, ok := c.requests.Get().(*request)
	if !ok {
		req = &request{done: make(chan struct{}, 1)}
	}
	*req = request{op: op, frame: req.frame[:0], done: req.done}
	req.frame = wire.BeginFrame(req.frame)
	req.frame = wire.RequestHeader{Op: op}.Append(req.frame)
	return req
}

// do sends req and returns the body of the reply, which the caller owns. The
// caller must not use req afterwards.
func (c *Client) do(ctx context.Context, req *request) ([]byte, error) {
	req.frame = wire.EndFrame(req.frame, 0)
	if len(req.frame)-wire.FrameHeaderBytes > c.opt.FrameBytesMax {
		return nil, fmt.Errorf("%w: it has %d bytes, and the limit is %d", ErrTooLarge, len(req.frame)-wire.FrameHeaderBytes,
			c.opt.FrameBytesMax)
	}
	for attempt := 1; ; attempt++ {
		if err := c.submit(ctx, req); err != nil {
			return nil, err
		}
		if !c.shouldRetry(req) || !c.mayRetry(req, attempt) {
			break
		}
	}
	body, err := req.body, req.err
	c.requests.Put(req)
	return body, err
}

// readAttemptsMax is how many attempts Options.RetryReads makes, unless more fit into Options.AnswerTimeout. A limit is
// needed, because a read whose reply is too long breaks every connection that it is sent on.
const readAttemptsMax = 5

// shouldRetry reports whether Options.RetryReads applies to a finished request. It does not apply to a request with
// onFinish: that is part of the client's own bookkeeping, and the code that sent it decides about retries.
func (c *Client) shouldRetry(req *request) bool {
	if !c.opt.RetryReads || req.onFinish != nil {
		return false
	}
	onlyReads := req.op.Class() == wire.ClassRead || req.op.Class() == wire.ClassSync || req.op == wire.OpWhoAmI
	lost := errors.Is(req.err, ErrConnectionLoss) || errors.Is(req.err, wire.ErrSessionMoved)
	// A server can also report an expiry in a reply. It then hangs up, and the client renews the session.
	renews := errors.Is(req.err, ErrSessionExpired) && c.opt.RenewSession && req.session == 0
	return onlyReads && (lost || renews)
}

// submit queues req, and waits until it is finished. After an error, req has no result, and may still be in flight.
func (c *Client) submit(ctx context.Context, req *request) error {
	if err := ctx.Err(); err != nil {
		return endedContextError{err}
	}
	select {
	case c.slots <- struct{}{}:
	case <-ctx.Done():
		return notSent(ctx.Err())
	case <-c.done:
		return c.finalError()
	}
	req.session = c.pinnedSession(ctx)
	if err := c.enqueue(req); err != nil {
		<-c.slots
		return err
	}
	sendorder.Queued(ctx)
	select {
	case <-req.done:
	case <-ctx.Done():
		switch c.abandon(req) {
		case phaseQueued:
			return notSent(ctx.Err())
		case phaseSent:
			return ctx.Err()
		default:
			<-req.done
		}
	}
	if req.timedOut {
		return context.DeadlineExceeded
	}
	return nil
}

func (c *Client) enqueue(req *request) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.final != nil:
		return c.final
	case c.closing && req.op != wire.OpCloseSession:
		return ErrClosed
	case req.session != 0 && req.session != c.sessionNumber:
		return ErrSessionExpired
	}
	req.phase = phaseQueued
	c.queue = append(c.queue, req)
	c.startReplyTimer(req)
	c.wakeWriter()
	return nil
}

func (c *Client) wakeWriter() {
	select {
	case c.wake <- struct{}{}:
	default:
	}
}

func notSent(why error) error { return fmt.Errorf("%w: %w", ErrNotSent, why) }

// endedContextError is the error of a call whose context had already ended. It matches ErrNotSent, but its text does
// not blame the connection.
type endedContextError struct{ why error }

func (e endedContextError) Error() string { return "nothing was sent: " + e.why.Error() }

func (e endedContextError) Unwrap() []error { return []error{ErrNotSent, e.why} }

// abandon gives up on req unless it is finished, and returns the phase it was in. A sent
// request stays in the fifo, because its reply will still arrive in order.
func (c *Client) abandon(req *request) phase {
	c.mu.Lock()
	defer c.mu.Unlock()
	was := req.phase
	switch was {
	case phaseQueued:
		i := slices.Index(c.queue, req)
		c.queue = slices.Delete(c.queue, i, i+1)
		<-c.slots
	case phaseSent:
		req.phase = phaseAbandoned
	default: // finished, or timed out
	}
	return was
}

// finish hands the reply to the goroutine that waits for it. The caller holds c.mu.
func (c *Client) finish(req *request, body []byte, err error) {
	if req.onFinish != nil {
		req.onFinish(body, err)
	}
	abandoned := req.phase == phaseAbandoned
	switch {
	case req.watch == nil || c.final != nil:
	case abandoned:
		c.removeIfUnused(req.watch.path)
	default:
		c.watches.register(req.watch, err)
	}
	if req.phase == phaseNew { // a request of the client itself: it has no slot, and no caller waits
		return
	}
	<-c.slots
	req.body, req.err, req.phase = body, err, phaseFinished
	if !abandoned {
		req.done <- struct{}{}
	}
}

// failSent fails all requests in flight. The caller holds c.mu.
func (c *Client) failSent(sent *fifo, err error) {
	for req := sent.pop(); req != nil; req = sent.pop() {
		c.finish(req, nil, err)
	}
}

// takeBatch appends waiting requests to dst, up to about batchBytes, and marks
// them as sent: from here on, a lost connection leaves their outcome unknown.
func (c *Client) takeBatch(dst []byte) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.urgent)+len(c.queue) > 0 {
		c.batchSent = time.Now()
	}
	dst = c.take(dst, &c.urgent)
	if len(c.urgent) == 0 {
		dst = c.take(dst, &c.queue)
	}
	return dst
}

const batchBytes = 128 << 10

// take moves requests from the front of a queue to dst. It stops at a request that must wait for the list of extensions.
func (c *Client) take(dst []byte, from *[]*request) []byte {
	n := 0
	for ; n < len(*from) && len(dst) < batchBytes; n++ {
		req := (*from)[n]
		if req.phase == phaseQueued && !allowedBeforeAuth(req.op) {
			dst = c.askExtensions(dst)
			if !c.extensionsKnown && (req.needs != 0 || c.hasReplyLimit) {
				break // the reply to the probe wakes the writer
			}
			if !c.extensions.Has(req.needs) {
				c.finish(req, nil, ErrUnsupported)
				continue
			}
		}
		dst = c.send(dst, req)
	}
	rest := copy(*from, (*from)[n:])
	clear((*from)[rest:])
	*from = (*from)[:rest]
	return dst
}

// allowedBeforeAuth reports whether a server accepts op from a client that has not
// authenticated yet.
func allowedBeforeAuth(op wire.OpCode) bool {
	return op == wire.OpAuth || op == wire.OpSASL || op == wire.OpCloseSession
}

// send marks req as sent and appends its frame to dst.
func (c *Client) send(dst []byte, req *request) []byte {
	switch req.op {
	case wire.OpAuth:
		req.xid = wire.XidAuth
		c.authSent.push(req)
	case wire.OpSetWatches, wire.OpSetWatches2:
		req.xid = wire.XidSetWatches
		c.sent.push(req)
	default:
		if c.xid == math.MaxInt32 {
			c.xid = 0
		}
		c.xid++
		req.xid = c.xid
		c.sent.push(req)
	}
	if req.phase == phaseQueued {
		req.phase = phaseSent
	}
	req.sent = c.batchSent
	binary.BigEndian.PutUint32(req.frame[wire.FrameHeaderBytes:], uint32(req.xid))
	return append(dst, req.frame...)
}

// fifo is a queue of requests. It reuses its memory.
type fifo struct {
	items []*request
	head  int
}

func (f *fifo) push(req *request) {
	if f.head > 64 && f.head > len(f.items)/2 {
		n := copy(f.items, f.items[f.head:])
		clear(f.items[n:])
		f.items, f.head = f.items[:n], 0
	}
	f.items = append(f.items, req)
}

// pop returns nil if the queue is empty.
func (f *fifo) pop() *request {
	if f.head == len(f.items) {
		return nil
	}
	req := f.items[f.head]
	f.items[f.head] = nil
	f.head++
	return req
}
