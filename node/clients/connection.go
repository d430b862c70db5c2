package clients

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/node/internal/window"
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
	// Wake makes a parked connection step again. It may be called with any lock held.
	Wake()
	// Forward connects the client to one of these servers of another cluster, beginning with the bytes that it has sent
	// so far, and calls Conn.Forwarded. If a server has answered, the Conn then only receives the error that ends the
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

// phase says how a connection handles its next input. Only the goroutine that steps the connection changes it.
type phase uint8

const (
	greeting      phase = iota // nothing received yet
	answeringWord              // received a four-letter word
	connecting                 // receiving the client's first request
	attaching                  // creating a session, or taking it over
	inSession                  // handling the requests of a session
	forwarded                  // another cluster serves the client
	ending                     // everything was answered; further input is dropped
	unwatching                 // the client is gone, but its watches are not
)

// Conn is a client's connection. Only one goroutine at a time steps it and supplies its bytes.
type Conn struct {
	s              *Service
	id             uint64
	socket         Socket
	from           auth.Connection
	remote         string // with the port
	directoryIndex int    // its index in directory.order
	openedMs       int64  // ms since the Unix epoch

	// Only the goroutine that steps the connection uses these:
	in             input
	frameBytesMax  int
	phase          phase
	connectRequest *connectRequest // while attaching
	parked         bool            // the last step has ended with a pause
	wakeAt         time.Duration   // the deadline of that pause; 0 for none
	stepTurns      budget.Turns
	repeatsRead    bool // the first request in the buffer has passed all checks, and waits for a turn

	// Other goroutines read these without mu:
	session     atomic.Uint64
	lease       lease
	treeGrowth  atomic.Int64 // how much its writes have added to the tree's bytes
	tlsBytes    atomic.Int64 // its part of Service.tlsBytes
	active      atomic.Bool  // a frame was received since the last sweep
	isForwarded atomic.Bool  // another cluster serves the client

	// deadline is when a sweep closes the connection; 0 for never. It limits the wait for the connect request, and the
	// lingering after the last reply. In between, the session's timeout applies instead.
	deadline atomic.Int64

	// waitsUntil is the time until which the client is sure to wait for its session; 0 before it has asked. After that
	// it may have tried another server, and a late transaction from here would take the session away from its new
	// connection.
	waitsUntil atomic.Int64

	// isClient is set when the connect request arrives, which tells a client from a four-letter word. awaitsLeader is
	// set while that request waits for a leader. The connection sets each flag and then reads the mode, while SetMode
	// changes the mode and then reads the flags. So one of the two always sees the other.
	isClient     atomic.Bool
	awaitsLeader atomic.Bool

	// droppedAt is when input last arrived after the connection began to end. It shows that the client has not yet read
	// the end of the stream.
	droppedAt atomic.Int64

	mu sync.Mutex // guards the rest
	client
	queue           queue
	queueTurns      budget.Turns // for the first request in the queue
	frame           longFrame
	out             output.Output
	sending         bool // a goroutine is sending the output
	scheduled       bool // a sender or the event loop will call send
	stage           stage
	stats           stats
	delivery        delivery
	sampling        sampling
	pace            pace
	watching        watchUse
	reconnectLimits reconnectLimits
	flow            flow.State
	window          window.Window
	unreported      unreportedReads
	stepState

	queued int // its part of Service.queued

	closedAt        time.Duration // when the sending side was closed after the last reply; 0 before that, and after an abort
	awaitsLoopSince time.Duration // since when a request has waited for the event loop to renew its token; 0 if none does

	// waitsForIndex is set while the connection is in Service.awaitingIndex, because a sync in its queue waits for a read
	// index.
	waitsForIndex bool

	// attachAgain is set from when the leader's refusal of an attach is applied until the connection's next step.
	attachAgain bool
}

// stepState belongs to the current step or request. Conn.mu guards it, because the event loop and the sender answer requests, too.
type stepState struct {
	stateLocked bool       // the step holds the state's read lock, so it may answer reads at once
	cost        int        // of reading the state, in the tree's units
	large       int        // size of the request if it is a large one
	pending     submission // transactions that go to the event loop together, at the end of the step

	// clockAt is the latest reading of the clock, and clockValidUntilCost the cost at which it must be read again; see replyTime.
	clockAt             time.Duration
	clockValidUntilCost int
}

// client says who is connected, and what it may do.
type client struct {
	reader    tree.Reader
	idList    []tree.Identity
	admitted  bool // authentication is not enforced, or has succeeded
	saslLogin auth.Login
	access    accessState
	timeoutMs int32
	password  [wire.PasswordBytes]byte

	connected   bool // the session is established
	local       bool // the session is known only to this server
	readOnly    bool // the session began while there was no leader
	hasReadOnly bool // the client asked with the read-only byte
	command     bool // the client says that it manages the cluster
	hidden      bool // only operators are served

	zxidAdvanced bool // a reply on this connection has advanced the client's zxid
}

// stage says how far a connection has come toward its end. It only advances. Any goroutine may advance it, with
// Conn.mu, and the phase follows at the connection's next step.
type stage uint8

const (
	open     stage = iota
	leaving        // the client closes its session, or the server drains; later requests are ignored
	draining       // it closes once all output is sent
	closed         // the sending side is closed, or the whole socket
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
	return c.in.nextBuffer(c.s.frames.Contended() || c.s.admission.overLimit.Load() || c.s.unread.Replies().Contended() && c.s.crowded())
}

// ReleaseBuffer frees the buffer, unless it holds the beginning of a request, and reports whether it did. A caller
// that must block in a read calls it first, and waits with memory of its own.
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
	if c.parked {
		c.endPause()
	}
	if c.frame.claim != nil {
		c.mu.Lock()
		c.frame.silentSince = 0
		c.mu.Unlock()
	}
	c.stepTurns.Begin()
	next := c.step()
	if c.frame.claim != nil {
		c.endLongFrame()
	}
	if next != worker.Done {
		c.send()
	}
	c.stepTurns.End() // after the send, which is part of the work
	return worker.Next{State: next, At: c.wakeAt}
}

func (c *Conn) step() worker.State {
	switch c.phase {
	case greeting:
		return c.greet()
	case answeringWord:
		return c.answerWord()
	case connecting:
		return c.connect()
	case attaching:
		return c.attach()
	case inSession:
		return c.serve()
	case forwarded:
		return c.awaitInput()
	case unwatching:
		return c.dropWatches()
	case ending:
	}
	return c.linger()
}

// awaitInput asks for more input, or ends the connection if there will be none.
func (c *Conn) awaitInput() worker.State {
	if c.in.err != nil {
		return c.onDisconnect()
	}
	if c.in.isLong() {
		return c.moreOfLongFrame()
	}
	return worker.Input
}

// greet distinguishes a four-letter word from the length of a frame.
func (c *Conn) greet() worker.State {
	b := c.in.bytes()
	if len(b) < wire.FrameHeaderBytes {
		c.in.need = wire.FrameHeaderBytes
		return c.awaitInput()
	}
	if string(b[:4]) == wire.Routed {
		c.from.Routed = true
		c.in.skip(4)
		return worker.Again
	}
	c.phase = connecting
	_, isWord := wire.FourLetterWord([4]byte(b[:4]))
	if isWord && c.s.opt.Word != nil {
		c.phase = answeringWord
		c.mu.Lock()
		c.stats.traffic.Received++
		c.mu.Unlock()
	}
	return worker.Again
}

// answerWord answers a four-letter word, including any arguments after it.
func (c *Conn) answerWord() worker.State {
	b := c.in.bytes()
	answer, missing := c.s.opt.Word(c, string(b[:4]), b[4:])
	if missing > 0 {
		c.in.need = len(b) + missing
		return c.awaitInput()
	}
	c.mu.Lock()
	c.out.Write([]byte(answer))
	c.stage = max(c.stage, draining)
	c.mu.Unlock()
	return c.endInput()
}
