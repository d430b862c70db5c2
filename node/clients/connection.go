package clients

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/admission"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/delivery"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/dialect"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/events"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/handshake"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/input"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/lease"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/sidecar"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/slowdown"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/stats"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/watches"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/node/internal/window"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/wire"
)

// phase says how a connection handles its next input. Only the goroutine that steps the connection, by calling
// Conn.Step, changes it.
type phase uint8

const (
	greeting      phase = iota // nothing received yet
	answeringWord              // received a four-letter word
	connecting                 // receiving the client's first request
	attaching                  // creating a session, or taking it over
	inSession                  // handling the requests of a session
	forwarded                  // another cluster serves the client
	ending                     // everything was answered; further input is dropped
	unwatching                 // the client has disconnected, and its watches are being removed
)

// stage says how far a connection has come toward its end, and only ever advances. Any goroutine may advance it while
// it holds Conn.mu. The connection adjusts its phase at its next step.
type stage uint8

const (
	open     stage = iota
	leaving        // the client closes its session, or the server drains; later requests are ignored
	flushing       // it closes once all output is sent
	closed         // the sending side is closed, or the whole socket
)

// Conn is a client's connection. It reads a request, orders it, and answers it. Only one goroutine at a time steps it and supplies
// its bytes.
type Conn struct {
	s        *Service
	id       uint64
	socket   Socket
	openedMs int64 // since the Unix epoch

	// Only the goroutine that steps the connection changes these:
	phase   phase
	in      input.Buffer
	attempt handshake.Attempt
	tls     usage.TLSShare
	copying *backupCopyState // nil unless the client has tried to copy the data
	// stepPermits holds the permits for costly work that a step waits for or uses; see package budget.
	stepPermits budget.Permits
	repeats     bool          // the first request in the buffer has passed all checks, and waits in stepPermits, or for the files
	parked      bool          // the last step has ended with a pause
	wakeAt      time.Duration // the deadline of that pause; 0 for none

	// Other goroutines read these without mu:
	session     atomic.Uint64
	lease       lease.Lease
	treeGrowth  atomic.Int64 // how much its writes have added to the tree's bytes
	active      atomic.Bool  // a frame was received since the last Service.SweepTimeouts
	isForwarded atomic.Bool  // another cluster serves the client

	// deadline is when Service.SweepTimeouts closes the connection; 0 means never. It limits the wait for the connect request,
	// and the lingering after the last reply. In between, the session's timeout applies instead.
	deadline atomic.Int64

	// isClient is set when the connect request arrives, which distinguishes a client from a four-letter word.
	// awaitsLeader is set while that request waits for a leader. The connection sets each flag and then reads the mode,
	// while SetMode changes the mode and then reads the flags. So one of the two always sees the other.
	isClient     atomic.Bool
	awaitsLeader atomic.Bool

	mu    sync.Mutex // guards the rest
	stage stage

	// Who is connected:
	client  identity.Client
	dialect dialect.Client
	terms   sessionInfo
	sidecar *sidecar.Conn // nil unless a sidecar has offered to move the connection between servers

	// Its requests:
	frame        input.LongFrame
	queue        pipeline.Queue
	queuePermits budget.Permits // like stepPermits, for the first request in the queue
	replyClaim   replyMemoryClaim
	// longReplyBytes is the length of the reply to the read that waits for a permit, as its first attempt measured it. It
	// is 0 if no such read waits.
	longReplyBytes int
	waitsForIndex  bool // the connection is listed in Service.syncs
	stepState
	reconfig *pendingReconfig // nil unless the client has sent one

	// What makes its requests wait:
	flow      flowcontrol.State
	tokenWait lease.TokenWait
	pace      slowdown.RateLimiter
	window    window.Window
	queued    admission.QueueShare

	// Its watches and its output:
	watcher   watches.Watcher
	feed      events.Feed
	reconnect usage.ReconnectThreshold
	out       output.Output
	sending   bool // a goroutine is sending the output
	scheduled bool // a sender or the event loop will call send
	delivery  delivery.Tracker
	stats     stats.Conn
}

// sessionInfo describes the session of a connection.
type sessionInfo struct {
	established bool
	local       bool // only this server knows the session
	timeoutMs   int32
	password    [wire.PasswordBytes]byte

	// zxidAdvanced is set once this connection has sent a reply whose zxid the client records as the last one that it
	// has seen. Replies to pings, logins and setWatches do not count.
	zxidAdvanced bool
}

// stepState belongs to the current step or request. Conn.mu guards it, because the event loop and the senders answer requests, too.
type stepState struct {
	stateLocked bool       // the step holds the state's read lock, so it may answer reads at once
	cost        int        // the work of reading the state so far, in the units of tree.ReadResult.Cost
	large       int        // size of the request if it is a large one
	pending     submission // transactions that go to the event loop together, at the end of the step

	// clockAt is the latest reading of the clock. The clock must be read again when the field 'cost' reaches
	// clockValidUntilCost.
	clockAt             time.Duration
	clockValidUntilCost int
}

// resetCost begins a series of replies.
func (s *stepState) resetCost() {
	s.cost = 0
	s.clockValidUntilCost = 0
}

// clockCost is the amount of work, in the units of the field 'cost', after which coarseNow reads the clock again. That
// much work takes some tens of microseconds.
const clockCost = 100

// coarseNow returns the time to record for the reply to a read. Short reads that are sent together share one reading of
// the clock, because a reading for each of them would take 2 % of their time.
func (s *stepState) coarseNow(host worker.Host) time.Duration {
	if s.cost >= s.clockValidUntilCost {
		s.clockAt = host.Now()
		s.clockValidUntilCost = s.cost + clockCost
	}
	return s.clockAt
}

// ReceiveBuffer returns the buffer for the next bytes from the client. The caller then calls Received.
func (c *Conn) ReceiveBuffer() []byte {
	s := c.s
	requestsMayWait := s.frames.Admitted.Contended() || s.writes.OverLimit()
	mayWait := requestsMayWait || s.unread.Budget().Contended() && s.hasManyConns()
	return c.in.PrepareReadSpace(mayWait)
}

// ReleaseBuffer frees the buffer, unless it holds the beginning of a request, and reports whether it did. A caller that
// must block in a read calls it first, and then reads into a buffer of its own.
func (c *Conn) ReleaseBuffer() bool {
	if len(c.in.Bytes()) > 0 {
		return false
	}
	c.in.Free()
	return true
}

// Received adds the n bytes that were read into ReceiveBuffer; n may be 0. After an error, the connection handles
// the bytes it has and then ends.
func (c *Conn) Received(n int, err error) {
	c.in.Received(n, err)
	if n > 0 {
		c.in.NoteArrival(c.s.host.Now())
	}
	if c.tls.Bytes() > 0 {
		c.tls.GrowForLongRecord(&c.s.tlsBuffers, c.maxTLSRecordLength(n))
	}
}

// maxTLSRecordLength returns an upper bound for the length of the TLS records in a read of n bytes.
func (c *Conn) maxTLSRecordLength(n int) int {
	if records, ok := c.socket.(usage.RecordReader); ok {
		return min(n, records.LongestRecord())
	}
	return n
}

// Step handles the input received so far.
func (c *Conn) Step() worker.Next {
	if c.parked {
		c.endPause()
	}
	if c.frame.HasClaim() {
		c.mu.Lock()
		c.frame.ClearWaitingForClient()
		c.mu.Unlock()
	}
	c.stepPermits.BeginStep()
	next := c.step()
	if c.frame.HasClaim() {
		c.releaseLongFrame()
	}
	if next != worker.Done {
		c.send()
	}
	c.stepPermits.EndStep() // release the permit only now, because sending is part of the costly work
	return worker.Next{State: next, At: c.wakeAt}
}

func (c *Conn) step() worker.State {
	switch c.phase {
	case greeting:
		return c.detectFourLetterWord()
	case answeringWord:
		return c.answerFourLetterWord()
	case connecting:
		return c.handleConnectRequest()
	case attaching:
		return c.createOrAttachSession()
	case inSession:
		return c.serveBufferedRequests()
	case forwarded:
		return c.awaitInput()
	case unwatching:
		return c.dropWatches()
	case ending:
	}
	return c.discardInputUntilClosed()
}

// awaitInput asks for more input, or ends the connection if there will be none.
func (c *Conn) awaitInput() worker.State {
	if c.in.Err() != nil {
		return c.onDisconnect()
	}
	if c.in.HasLongFrame() {
		return c.awaitRestOfLongFrame()
	}
	return worker.Input
}

// detectFourLetterWord distinguishes a four-letter word from the length of a frame.
func (c *Conn) detectFourLetterWord() worker.State {
	b := c.in.Bytes()
	if len(b) < wire.FrameHeaderBytes {
		c.in.SetFrameLength(wire.FrameHeaderBytes)
		return c.awaitInput()
	}
	if string(b[:4]) == wire.Routed {
		c.client.Connection().Routed = true
		c.in.Skip(4)
		return worker.Again
	}
	c.phase = connecting
	_, isWord := wire.FourLetterWord([4]byte(b[:4]))
	if isWord && c.s.opt.Word != nil {
		c.phase = answeringWord
		c.mu.Lock()
		c.stats.CountFourLetterWord()
		c.mu.Unlock()
	}
	return worker.Again
}

// answerFourLetterWord answers a four-letter word, including any arguments after it.
func (c *Conn) answerFourLetterWord() worker.State {
	b := c.in.Bytes()
	reply, missing := c.s.opt.Word(c, string(b[:4]), b[4:])
	if missing > 0 {
		c.in.SetFrameLength(len(b) + missing)
		return c.awaitInput()
	}
	c.mu.Lock()
	c.out.Write([]byte(reply))
	c.stage = max(c.stage, flushing)
	c.mu.Unlock()
	return c.stopHandlingInput()
}

// awaitRestOfLongFrame asks for more of a long frame, as soon as there is memory for all of it.
func (c *Conn) awaitRestOfLongFrame() worker.State {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.stage >= flushing {
		return c.stopHandlingInput()
	}
	if reason := c.largeFramePauseReason(); reason != flowcontrol.None {
		return c.pause(reason)
	}
	c.frame.MarkWaitingForClient(c.s.host.Now())
	return worker.Input
}

// releaseLongFrame releases a long frame's reserved memory and its buffer, once the frame has been handled or dropped.
func (c *Conn) releaseLongFrame() {
	if len(c.in.Bytes()) > 0 {
		return
	}
	c.in.Free()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.frame.Release()
}
