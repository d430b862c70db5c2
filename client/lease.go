package client

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// lease tracks how long the session is guaranteed not to expire
// (design note "The leader confirms that a lock is still held"). Client.mu guards it.
//
// The leader expires a session one timeout after it last learned of activity in that session. But a follower answers
// reads and pings by itself, and reports that activity to the leader only later. So a request A extends the lease only
// once the leader has answered a later request B, which was sent after the follower must have reported A.
type lease struct {
	until     time.Time
	exchanges []exchange    // on this connection, oldest first
	shortened chan struct{} // nil unless Client.Lease has returned it
}

// exchange is a request that the server has answered.
type exchange struct{ sent, answered time.Time }

// exchangesPerTimeout is the most exchanges that a lease records in one session timeout. The lease keeps the exchanges
// of two timeouts.
const exchangesPerTimeout = 32

// reportDelay is the longest time that a follower takes to report a client's activity to the leader. ZooKeeper reports
// twice a tick, and its shortest session has two ticks. zabkeeper reports at least four times in its shortest session.
func reportDelay(timeout time.Duration) time.Duration { return timeout / 4 }

// begin starts the lease of a new connection. The connect request counts at once, because the leader itself handles it.
func (l *lease) begin(sent time.Time, timeout time.Duration) {
	l.until, l.exchanges = sent.Add(timeout), append(l.exchanges[:0], exchange{sent: sent})
}

// wakeOnShorterTimeout wakes the goroutines that rely on the lease of an earlier connection.
func (l *lease) wakeOnShorterTimeout() {
	if l.shortened != nil {
		close(l.shortened)
		l.shortened = nil
	}
}

// record remembers that the server has just answered a request. It skips requests that closely follow the last recorded one.
func (l *lease) record(sent time.Time, timeout time.Duration) {
	if len(l.exchanges) == 0 || sent.Sub(l.exchanges[len(l.exchanges)-1].sent) < timeout/exchangesPerTimeout {
		return
	}
	if len(l.exchanges) == 2*exchangesPerTimeout {
		l.exchanges = slices.Delete(l.exchanges, 0, 1)
	}
	l.exchanges = append(l.exchanges, exchange{sent, time.Now()})
}

// provenLifetime returns until when the session is guaranteed to live, given that the leader has answered a request
// that was sent at the given time.
func (l *lease) provenLifetime(sent time.Time, timeout time.Duration) time.Time {
	for _, e := range slices.Backward(l.exchanges) {
		if !e.answered.After(sent.Add(-reportDelay(timeout))) {
			return e.sent.Add(timeout)
		}
	}
	return l.until
}

// Lease returns a time before which the current session cannot expire, or the zero time if there is no session. It sends
// nothing; Confirm extends the time.
//
// The time moves back only if the client reconnects to a server that shortens the session's timeout, as a ZooKeeper with a
// lower maxSessionTimeout does. That closes the returned channel, and overrules the earlier results of Confirm.
func (c *Client) Lease() (until time.Time, shortened <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lease.shortened == nil {
		c.lease.shortened = make(chan struct{})
	}
	if c.closing {
		return time.Time{}, c.lease.shortened
	}
	return c.lease.until, c.lease.shortened
}

// Confirm asks the leader whether the znode at path exists, and returns a time before which the session cannot expire. So an
// ephemeral znode of this session exists until then, unless a client deletes it. It returns ErrNoNode if the znode does not exist.
// ZooKeeper can take that time back; see Lease.
//
// The returned time is usually more than half a session timeout away. It is nearer, or even in the past, if the program
// or the connection has stalled. With ZooKeeper, every call is a transaction.
//
// If the server is silent for a quarter of the session timeout and the client knows other servers, it moves to the next
// server, and Confirm returns ErrConnectionLoss.
func (c *Client) Confirm(ctx context.Context, path string) (until time.Time, err error) {
	full, err := c.full("confirm", path)
	if err != nil {
		return time.Time{}, err
	}
	defer c.leaveIfSilent()()
	c.mu.Lock()
	leaseEnd := c.lease.until
	c.mu.Unlock()
	// A read can succeed although the leader has already proposed to expire the session. So a read is proof only while
	// the lease has not run out. After that, only a transaction is proof.
	if time.Now().Before(leaseEnd) {
		req := c.newLinearizable(wire.OpExists)
		req.frame = watchRecord(nil)([]byte(full), req.frame)
		p, err := c.confirmBy(req, func() error { return c.call(ctx, "confirm", path, req, nil) })
		if !errors.Is(err, ErrUnsupported) && (err != nil || time.Now().Before(leaseEnd)) {
			return c.extendLease(p, err)
		}
	}
	req := c.newRequest(wire.OpMulti)
	check := []op{{code: wire.OpCheck, path: path, version: AnyVersion}}
	if err := c.appendOp(req, &check[0]); err != nil {
		return time.Time{}, &OpError{"confirm", path, err}
	}
	return c.extendLease(c.confirmBy(req, func() error {
		results, err := c.multi(ctx, "confirm", req, check)
		if err == nil && results[0].Err != nil {
			return &OpError{"confirm", path, results[0].Err}
		}
		return err
	}))
}

// proof says until when a reply proves the session to be alive, as long as the session keeps this timeout.
type proof struct {
	until   time.Time
	timeout time.Duration
}

// confirmBy calls the function 'do', which sends req to the leader, and returns what the reply proves.
func (c *Client) confirmBy(req *request, do func() error) (proof, error) {
	var p proof
	req.onFinish = func([]byte, error) { p = proof{c.lease.provenLifetime(req.sent, c.timeout), c.timeout} }
	if err := do(); err != nil {
		return proof{}, err
	}
	return p, nil
}

func (c *Client) extendLease(p proof, err error) (time.Time, error) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.timeout < p.timeout { // the client has reconnected since the reply
		return c.lease.until, err
	}
	if p.until.After(c.lease.until) {
		c.lease.until = p.until
	}
	return p.until, err
}

// leaveIfSilent closes the connection if no byte arrives on it for a quarter of the session timeout. It keeps checking
// until the returned function is called. The usual limit, silenceMax, is short enough to save the session, but too long
// to save a lock.
func (c *Client) leaveIfSilent() (stop func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	conn := c.conn
	if conn == nil || len(c.servers.all()) == 1 && !c.servers.rotation(conn.server).HasSeveral() {
		return func() {}
	}
	limit := conn.timeout / 4
	var timer *time.Timer
	timer = time.AfterFunc(limit, func() {
		left := limit - conn.silence()
		if left <= 0 {
			// Closing the socket makes the reading goroutine fail, which ends the connection.
			hangUp(conn.nc)
			return
		}
		c.mu.Lock()
		defer c.mu.Unlock()
		if timer != nil {
			timer.Reset(left)
		}
	})
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		timer.Stop()
		timer = nil
	}
}
