package clients

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/latency"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Socket sends a client's bytes and runs the connection's worker. No method waits.
type Socket interface {
	// Send sends as much as the socket accepts now. If some of b is left, the caller passes it to SendRest.
	Send(b []byte) (int, error)
	// SendRest sends b as the client reads, and then calls Conn.Sent. If the client reads nothing for too
	// long, Sent gets an error.
	SendRest(b []byte)
	// CloseWrite closes the sending side.
	CloseWrite()
	Close()
	// Wake makes a connection step again that waits for resume. It may be called with any lock held.
	Wake()
	// Forward connects the client to one of these servers of another cluster, beginning with the bytes that it has
	// sent so far, and calls Conn.Forwarded. If a server has answered, the Conn then only receives the error that ends the
	// connection.
	Forward(received []byte, servers []string)
	// Recall makes Forward give up, unless a server has answered.
	Recall()
}

// Inspector is a Socket that can ask the system about the other end of its connection.
type Inspector interface {
	// HungUp reports whether the client has closed or reset the connection, even if bytes from it are still unread.
	HungUp() bool
	// Undelivered returns how many of the bytes that Send has accepted are not on the client's machine yet.
	Undelivered() int
}

// phase is the state of a connection.
type phase uint8

const (
	greeting   phase = iota // nothing received yet
	asking                  // received a four-letter word
	connecting              // receiving the client's first request
	attaching               // creating a session, or taking it over
	inSession
	forwarded // another cluster serves the client
	ending    // everything was answered; further input is dropped
)

// Conn is a client's connection. Only one goroutine at a time steps it and supplies its bytes.
type Conn struct {
	s      *Service
	id     uint64
	socket Socket
	from   auth.Connection
	remote string // with the port
	place  int    // in the directory
	opened int64  // ms since the Unix epoch

	// Only the goroutine that steps the connection uses these:
	in            input
	claim         *claim // for the frame that is being received; nil unless it is long
	frameBytesMax int
	phase         phase
	hello         *hello // while attaching

	// Other goroutines read these without mu:
	session        atomic.Uint64
	deadline       atomic.Int64 // when to close the connection; 0 for never
	waitsUntil     atomic.Int64 // the client surely waits for its session until then; 0 before it has asked
	grown          atomic.Int64 // what its writes have added to the tree's bytes
	tlsBytes       atomic.Int64 // its part of Service.tlsBytes
	lease          lease
	heard          atomic.Bool  // a frame was received since the last sweep
	waitsForServer atomic.Bool  // requests wait because this server is busy
	isClient       atomic.Bool  // it has asked for a session
	awaitsLeader   atomic.Bool  // the client connected while there was none
	isForwarded    atomic.Bool  // another cluster serves the client
	droppedAt      atomic.Int64 // when input was last dropped because the connection is ending

	mu sync.Mutex // guards the rest
	client
	queue queue
	out   output
	stage stage
	stats stats

	queued        int  // its part of Service.queued
	forEmptyQueue bool // its long frame waits until the queue is empty

	delivery delivery

	closedAt       time.Duration // when the sending side was closed after the last reply; 0 before, and if it was cut
	unvouchedSince time.Duration // since when a request has waited for the event loop to vouch; 0 if none does

	sampling sampling
	pace     pace
	watching watchUse

	waiting       bool // for resume
	forRoom       bool // it waits until there is room for more requests
	waitsForIndex bool // it is in Service.indexed
	leftToSender  bool // the sender must answer the first requests in the queue

	// Of the current step or request:
	stateLocked bool
	cost        int // of reading the state
	large       int // size of the request if it is a large one
	pending     submission
	answers     latency.Sum
	reads       tally
}

// client says who is connected, and what it may do.
type client struct {
	reader    tree.Reader
	idList    []tree.Identity
	admitted  bool // authentication is not enforced, or has succeeded
	saslLogin auth.Login
	timeoutMs int32
	password  [wire.PasswordBytes]byte

	connected   bool // the session is established
	local       bool // the session is known only to this server
	readOnly    bool // the session began while there was no leader
	hasReadOnly bool // the client asked with the read-only byte
	command     bool // the client says that it manages the cluster
	hidden      bool // only operators are served
}

// stage says how far a connection has ended.
type stage uint8

const (
	open     stage = iota
	leaving        // a request to close the session is queued; later requests are ignored
	draining       // it closes once all output is sent
	closed
)

// stats holds what the four-letter words report about a connection. Conn.mu guards it.
type stats struct {
	traffic      Traffic
	lastOp       wire.OpCode
	lastXid      int32
	lastZxid     zxid.Zxid
	lastResponse int64 // monotonic, ns
	latency      latency.Sum
	lastLatency  time.Duration
}

// Buffer returns the buffer for the next bytes from the client. The caller then calls Received.
func (c *Conn) Buffer() []byte {
	return c.in.room(c.s.intake.crowded.Load() || c.s.admission.scarce.Load())
}

// ReleaseBuffer gives back the buffer, unless it holds the beginning of a request, and reports whether it did. A caller that must
// block in a read calls it first, and waits with memory of its own.
func (c *Conn) ReleaseBuffer() bool {
	if len(c.in.bytes()) > 0 {
		return false
	}
	c.in.free()
	return true
}

// Received adds the n bytes that were read into Buffer; n may be 0. After an error, the connection handles
// the bytes it has and then ends.
func (c *Conn) Received(n int, err error) {
	c.in.received(n, err)
	if n > 0 {
		c.in.at = c.s.host.Now()
	}
	if n > tlsShortRecordBytes && c.tlsBytes.Load() > 0 {
		c.countTLS(tlsIdleBytes + tlsRecordBytes)
	}
}

// Step handles the input received so far.
func (c *Conn) Step() worker.Next {
	if c.waitsForServer.Load() {
		c.waitsForServer.Store(false)
	}
	c.pace.alarm = 0
	if c.claim != nil {
		c.claim.silentSince.Store(0)
	}
	next := c.step()
	if c.claim != nil {
		c.endClaim()
	}
	if next != worker.Done {
		c.send()
	}
	return worker.Next{State: next, At: c.pace.alarm}
}

func (c *Conn) step() worker.State {
	switch c.phase {
	case greeting:
		return c.greet()
	case asking:
		return c.answerWord()
	case connecting:
		return c.connect()
	case attaching:
		return c.attach()
	case inSession:
		return c.serve()
	case forwarded:
		return c.more()
	case ending:
	}
	return c.linger()
}

// more asks for more input, or ends the connection if there will be none.
func (c *Conn) more() worker.State {
	if c.in.err != nil {
		return c.gone()
	}
	if c.in.isLong() {
		return c.moreOfLongFrame()
	}
	return worker.Input
}

// gone cleans up after a client that has disconnected.
func (c *Conn) gone() worker.State {
	c.abort()
	c.s.forget(c)
	c.in.drop()
	c.in.received(0, nil)
	return worker.Done
}

// greet distinguishes a four-letter word from the length of a frame.
func (c *Conn) greet() worker.State {
	b := c.in.bytes()
	if len(b) < wire.FrameHeaderBytes {
		c.in.need = wire.FrameHeaderBytes
		return c.more()
	}
	if string(b[:4]) == wire.Routed {
		c.from.Routed = true
		c.in.skip(4)
		return worker.Again
	}
	c.phase = connecting
	if _, ok := wire.FourLetterWord([4]byte(b[:4])); ok && c.s.opt.Word != nil {
		c.phase = asking
		c.mu.Lock()
		c.stats.traffic.Received++
		c.mu.Unlock()
	}
	return worker.Again
}

// answerWord answers a four-letter word, including any arguments after it.
func (c *Conn) answerWord() worker.State {
	b := c.in.bytes()
	answer, more := c.s.opt.Word(c, string(b[:4]), b[4:])
	if more > 0 {
		c.in.need = len(b) + more
		return c.more()
	}
	c.mu.Lock()
	c.out.grow()
	c.out.buf = append(c.out.buf, answer...)
	c.stage = max(c.stage, draining)
	c.mu.Unlock()
	return c.end()
}

// end drops all further input. Pending output is still sent.
func (c *Conn) end() worker.State {
	c.phase = ending
	return worker.Again
}

// linger reads and drops input after the last reply, because closing a socket with unread input resets the
// connection, and the client could lose the reply.
func (c *Conn) linger() worker.State {
	c.droppedAt.Store(int64(c.in.at))
	c.in.drop()
	if c.in.err != nil {
		return c.gone()
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage != closed {
		return c.wait() // until all output is sent
	}
	return worker.Input
}

// wait stops the connection until resume. mu is held.
func (c *Conn) wait() worker.State {
	c.waiting = true
	return worker.Parked
}

// resume continues a connection that waits. mu is held.
func (c *Conn) resume() {
	if c.waiting {
		c.waiting = false
		c.socket.Wake()
	}
}

// closeGracefully closes the connection after sending all pending output.
func (c *Conn) closeGracefully() {
	c.mu.Lock()
	c.closeWhenSent()
	c.mu.Unlock()
}

// closeWhenSent closes the connection as soon as all output is sent. mu is held.
func (c *Conn) closeWhenSent() {
	c.stage = max(c.stage, draining)
	if c.out.len() == 0 && !c.out.sending {
		c.finish()
	}
	c.resume()
}

// finish closes the sending side. Input is still read for a while, so that no reset destroys the last reply.
// mu is held.
func (c *Conn) finish() {
	if c.stage == closed {
		return
	}
	c.stage = closed
	c.checkDelivery() // now, because with TLS the end of the stream is data, too
	c.socket.CloseWrite()
	c.closedAt = c.s.host.Now()
	c.deadline.Store(int64(c.closedAt + lingerTimeout))
	c.resume()
}

// abort closes the connection at once.
func (c *Conn) abort() {
	c.mu.Lock()
	c.cut()
	c.mu.Unlock()
}

// cut is abort with mu held. It releases the room of the connection's requests.
func (c *Conn) cut() {
	if c.s.serving.Stopping() && c.losesAnswers() {
		c.delivery.lost = true
	}
	c.stage = closed
	c.closedAt = 0
	c.out.full, c.out.fullBytes, c.out.buf, c.out.unsent = nil, 0, nil, nil
	for len(c.out.held) > 0 {
		c.releaseEvents()
	}
	c.countOutput()
	writes, bytes := 0, 0
	for i := c.queue.head; i < len(c.queue.items); i++ {
		r := &c.queue.items[i]
		if r.submitted {
			writes++
			bytes += r.size
		}
		c.releaseLarge(&r.large)
	}
	c.queue = queue{}
	c.countQueue()
	if writes > 0 {
		c.delivery.lost = true
	}
	c.releaseLarge(&c.large)
	c.s.admission.leave(writes, bytes)
	c.socket.Close()
	c.resume()
}
