package client

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/internal/settings/connectstring"
	"github.com/zabkeeper/zabkeeper/wire"
)

// outstandingMax bounds a client's requests that are queued or unanswered.
const outstandingMax = 10_000

// requestsAtOnce is how many requests a call keeps in flight if it needs one for each znode.
const requestsAtOnce = 64

// Client holds one session, or a series of sessions if Options.RenewSession is set. Dial creates a client, and Close
// ends it.
type Client struct {
	opt  Options
	ctx  context.Context // canceled to stop the client's goroutines
	stop context.CancelFunc
	done chan struct{} // closed when they have stopped

	connected  chan struct{}     // closed when the first connection is established
	slots      chan struct{}     // a semaphore: one token for each outstanding request
	wake       chan struct{}     // tells the writer that the queue is not empty
	watchGate  chan struct{}     // a mutex for changes of persistent watches
	onState    func(StateChange) // Options.OnState
	hasOnState bool              // the program has set OnState
	servers    serverList

	requests   sync.Pool   // finished requests, for reuse
	chrootSeen atomic.Bool // the chroot has existed
	deletions  deletions

	mu          sync.Mutex
	state       State
	conn        *connection // nil between connections
	server      string
	lastErr     error        // the error of the last attempt to connect
	final       error        // why the client ended; set once and never cleared
	closing     bool         // Close was called
	closed      bool         // a server has answered Close's request
	queue       []*request   // not sent yet
	urgent      []*request   // the client's own requests, such as setWatches; sent before those in queue
	sent        fifo         // in flight, in the order in which they will be answered
	authSent    fifo         // the same for authentication, which is answered out of order
	credentials []credential // from Options.Digest and AddAuth; sent again on every connection
	logins      []SASL       // from Options.SASL and AddAuth; repeated on every connection
	watches     registry
	xid         int32     // the xid of the last request that was sent
	batchSent   time.Time // when the writer took the last batch

	lastReply time.Time   // when the last reply to a caller's request, or a part of a long reply, arrived
	expiry    *time.Timer // for Options.AnswerTimeout; nil before its first use
	expiryDue time.Time   // when that timer fires; zero if it is not set

	gotReply        bool // the server has answered a caller's request on this connection; only run's goroutine uses it
	hasReplyLimit   bool // Options.ReplyBytesMax is set, so callers' requests wait until the server knows the limit
	extensionsAsked bool // the client has asked for the list of extensions on this connection
	extensionsKnown bool // the server of this connection has listed its extensions
	extensions      Extensions

	writableServer  string // a server with a leader, found while the client was on a read-only server
	readOnlySession bool   // the session was opened on a read-only server, and no other server knows it
	sessionID       int64
	password        [wire.PasswordBytes]byte
	timeout         time.Duration
	lastZxid        int64
	sessionNumber   int // counts the sessions from 1
	lease           lease
	pendingPings    int       // pings on this connection that are not answered yet
	pingSent        time.Time // when the last ping was sent
}

type credential struct {
	scheme string
	auth   []byte
}

// Dial returns when the session is established or ctx ends. Once established, the session does not depend on ctx.
//
// Whenever no server can be reached for two seconds, now or later, the client logs the reason; see Options.Logger.
func Dial(ctx context.Context, o Options) (*Client, error) {
	c, err := newClient(o)
	if err != nil {
		return nil, err
	}
	if warning := connectstring.ChrootWarning(c.opt.Servers, c.opt.Chroot); warning != "" {
		c.Logger().Warn(warning, "servers", c.opt.Servers)
	}
	return c.start(ctx)
}

func newClient(o Options) (*Client, error) {
	hasReplyLimit, hasOnState := o.ReplyBytesMax > 0, o.OnState != nil
	hasDialer := o.Dialer != nil // a custom dialer may not use DNS at all
	o, err := o.withDefaults()
	if err != nil {
		return nil, err
	}
	c := &Client{
		opt:           o,
		onState:       o.OnState,
		timeout:       o.SessionTimeout,
		hasReplyLimit: hasReplyLimit,
		hasOnState:    hasOnState,
		sessionNumber: 1,
		done:          make(chan struct{}),
		connected:     make(chan struct{}),
		wake:          make(chan struct{}, 1),
		slots:         make(chan struct{}, outstandingMax),
		watchGate:     make(chan struct{}, 1),
	}
	if o.SASL != nil {
		c.logins = []SASL{*o.SASL}
	}
	if o.Digest != nil {
		c.credentials = []credential{{"digest", []byte(o.Digest.User + ":" + o.Digest.Password)}}
	}
	c.watches.init(o.WatchEventsMax)
	c.servers.init(o.Servers, !hasDialer)
	return c, nil
}

// start returns c when it has its first connection.
func (c *Client) start(ctx context.Context) (_ *Client, err error) {
	if err := c.servers.lookUp(ctx); err != nil {
		return nil, fmt.Errorf("connect to %v: %w", c.opt.Servers, err)
	}
	c.ctx, c.stop = context.WithCancel(context.Background())
	go c.run()
	select {
	case <-c.connected:
		return c, nil
	case <-ctx.Done():
		err = ctx.Err()
	case <-c.done:
		err = c.finalError()
	}
	c.stop()
	<-c.done
	switch {
	case c.lastErr == nil:
		err = errortext.InWords(err)
	// The last attempt's error already reports the refused login, and has more detail.
	case errors.Is(err, ErrAuthFailed) && errors.Is(c.lastErr, ErrAuthFailed):
		err = c.lastErr
	default:
		err = fmt.Errorf("%w: %w", errortext.InWords(err), errortext.InWords(c.lastErr))
	}
	return nil, fmt.Errorf("connect to %v: %w", c.opt.Servers, err)
}

// Close ends the session and the client. The session's ephemeral znodes are deleted at once. Outstanding requests
// finish first. If no server can be reached before ctx or the session timeout ends, Close still stops the client but
// returns an error, and the session lives on until it expires. Close returns nil only if the session has ended. That is
// also true of repeated calls.
//
// With a context that has ended already, Close sends nothing, so the session keeps its znodes and locks until it
// expires. A program's own context has usually ended at shutdown, for example by a signal. So close like this:
//
//	defer func() {
//		ctx, cancel := context.WithTimeout(context.Background(), 2*time.Second)
//		defer cancel()
//		_ = c.Close(ctx)
//	}()
func (c *Client) Close(ctx context.Context) error {
	c.mu.Lock()
	if c.closing || c.final != nil { // the client has ended, or another Close is in progress
		c.mu.Unlock()
		select {
		case <-c.done:
			return c.checkSessionEnded(c.finalError())
		case <-ctx.Done():
			return ctx.Err()
		}
	}
	c.closing = true
	betweenSessions := c.sessionID == 0 // the old session has expired, and there is no new one to end
	c.mu.Unlock()
	err := ErrClosed
	if !betweenSessions {
		err = c.closeSession(ctx)
	}
	c.stop()
	<-c.done
	return c.checkSessionEnded(err)
}

// closeSession asks the servers to end the current session, even if ctx is pinned to an earlier one (see PinSession).
func (c *Client) closeSession(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(c.unpin(ctx), c.SessionTimeout())
	defer cancel()
	for {
		req := c.newRequest(wire.OpCloseSession)
		req.onFinish = func(_ []byte, err error) {
			if err == nil {
				c.final = ErrClosed
			}
			// ErrSessionExpired means that an earlier attempt succeeded, but its reply was lost.
			c.closed = err == nil || errors.Is(err, ErrSessionExpired)
		}
		if err := c.doAndReport(ctx, "close", "", req); !errors.Is(err, ErrConnectionLoss) {
			return err
		}
	}
}

// checkSessionEnded returns an error with this cause if the session has outlived the client.
func (c *Client) checkSessionEnded(cause error) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.closed || c.sessionID == 0 || errors.Is(c.final, ErrSessionExpired) {
		return nil
	}
	return &OpError{Op: "close", Err: fmt.Errorf(
		"the servers did not confirm the end of session 0x%x, which expires in %v: %w", uint64(c.sessionID), c.timeout, errortext.InWords(cause))}
}

// Done returns a channel that is closed when the client has ended: it was closed,
// its session expired without Options.RenewSession, or a server refused its credentials.
func (c *Client) Done() <-chan struct{} { return c.done }

// State returns the current state of the session.
func (c *Client) State() State {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.state
}

// Server returns the address of the current server, or of the last one if the
// client is not connected.
func (c *Client) Server() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.server
}

// SessionID returns the ID of the session. A session that began on a read-only
// server gets a new ID when the client finds a server with a leader. With Options.RenewSession, it is 0
// between two sessions.
func (c *Client) SessionID() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.sessionID
}

// SessionTimeout returns the timeout that the server granted.
func (c *Client) SessionTimeout() time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.timeout
}

// LastZxid returns the highest zxid that the session has seen in a reply.
func (c *Client) LastZxid() int64 {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.lastZxid
}

func (c *Client) finalError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.final
}

// setState records a change of state and calls OnState. Only run's goroutine
// calls it, which keeps the calls of OnState in order.
func (c *Client) setState(s State, server string, err error) {
	c.mu.Lock()
	c.state, c.server = s, server
	if err != nil && c.ctx.Err() == nil { // an error caused by our own cancellation explains nothing
		c.lastErr = err
	}
	c.mu.Unlock()
	c.onState(StateChange{State: s, Server: server, Err: err})
}
