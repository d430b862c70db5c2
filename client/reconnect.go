package client

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"time"

	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
)

const (
	connectTimeoutMin = time.Second
	connectTimeoutMax = 20 * time.Second
	backoffMin        = 50 * time.Millisecond
	backoffMax        = time.Second
	// stableTime is how long a connection must last to count as a success. Without it, a request that makes servers close
	// the connection would be retried in a tight loop.
	stableTime = time.Second
)

// run connects to one server after another until the client ends.
func (c *Client) run() {
	defer close(c.done)
	defer c.stop()
	disconnected, stopLogging := outage{since: time.Now()}, c.logOutage()
	defer func() { stopLogging("") }()
	var connectTimeouts connectTimeouts
	for attempt, failures := 0, 0; ; attempt++ {
		server, servers := c.nextServer(attempt), len(c.servers.all())
		started, limit := time.Now(), connectTimeouts.limit(c.SessionTimeout(), servers)
		conn, err := c.connect(server, limit)
		connectTimeouts.record(time.Since(started), limit, err, servers)
		if err == nil {
			stopLogging(server)
			err = c.serve(conn)
			disconnected, stopLogging = outage{since: time.Now()}, c.logOutage()
			switch {
			case time.Since(started) >= stableTime:
				failures = -1
			case c.gotReply:
				failures %= servers // the connection was brief but useful, so the backoff starts over
			}
		} else if errors.Is(err, ErrNotServing) && c.sessionIsGone(&disconnected, server, limit) {
			err = fmt.Errorf("%s has older data than the session has seen: %w", server, errortext.InWords(ErrSessionExpired))
		}
		renewed := errors.Is(err, ErrSessionExpired) && c.renew(server)
		if !renewed && c.endIfFinal(server, err) {
			return
		}
		c.setState(StateConnecting, server, err)
		c.servers.refresh(c.ctx)
		failures++
		if failures > 0 && failures%servers == 0 {
			c.pause(failures / servers)
		}
	}
}

// connectTimeouts determines how long an attempt to connect may take. A round is one attempt for each server. The
// attempts of the first round are short, so that the client tries every server before its session expires. Later rounds
// get longer if servers are slow.
type connectTimeouts struct {
	minimum  time.Duration // the lower bound that earlier attempts have shown to be necessary
	timedOut bool          // an attempt of this round has timed out
	attempts int           // in this round
}

func (t *connectTimeouts) limit(timeout time.Duration, servers int) time.Duration {
	return max(connectTimeoutMin, silenceMax(timeout)/time.Duration(servers), min(t.minimum, connectTimeoutMax))
}

func (t *connectTimeouts) record(took, limit time.Duration, err error, servers int) {
	if err == nil {
		*t = connectTimeouts{minimum: 2 * took}
		return
	}
	t.timedOut = t.timedOut || took >= limit
	t.attempts++
	if t.attempts < servers {
		return
	}
	if t.timedOut {
		t.minimum = 2 * limit
	}
	t.timedOut, t.attempts = false, 0
}

// pause backs off, longer after each round in which every server failed, with
// jitter so that clients do not retry in step.
func (c *Client) pause(round int) {
	d := min(backoffMin<<min(round-1, 10), backoffMax)
	d = d/2 + rand.N(d)
	select {
	case <-time.After(d):
	case <-c.ctx.Done():
	}
}

// endIfFinal reports whether the session is over. If so, it fails all queued requests
// and ends all watches.
func (c *Client) endIfFinal(server string, err error) bool {
	c.mu.Lock()
	if c.final == nil {
		switch {
		case errors.Is(err, ErrSessionExpired):
			c.final = ErrSessionExpired
		case c.ctx.Err() != nil:
			c.final = ErrClosed
		default:
			c.mu.Unlock()
			return false
		}
	}
	final := c.final
	for _, req := range c.queue {
		c.finish(req, nil, final)
	}
	c.queue = nil
	c.watches.end(final, watchData, watchExist, watchChild, watchPersistent, watchRecursive)
	expired := errors.Is(final, ErrSessionExpired) && !c.closing
	c.mu.Unlock()
	// Warn only if the program has set a Logger. Unlike other warnings, this one does not go to slog's default logger,
	// because the program learns of the expiry from its next call.
	if expired && c.opt.Logger != nil {
		c.warn("the ZooKeeper session expired; the client has ended", "session", formatSession(c.SessionID()))
	}
	if errors.Is(final, ErrAuthFailed) && c.hasConnected() { // before that, Dial returns the refusal
		c.warn("a ZooKeeper server refused the login; the client has ended", "reason", errortext.InWords(cmp.Or(err, final)))
	}
	c.setState(finalState(final), server, err)
	return true
}

func (c *Client) hasConnected() bool {
	select {
	case <-c.connected:
		return true
	default:
		return false
	}
}

func finalState(err error) State {
	switch {
	case errors.Is(err, ErrSessionExpired):
		return StateExpired
	case errors.Is(err, ErrAuthFailed):
		return StateAuthFailed
	}
	return StateClosed
}
