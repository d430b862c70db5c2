package client

import (
	"context"
	"errors"
	"log/slog"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// pin is the key of a context's value: the number of the session to which PinSession has tied the context.
type pin struct{ c *Client }

// PinSession returns a context whose requests are only sent in the current session. After that session they fail with
// ErrSessionExpired, even with Options.RenewSession. Use it for requests that rely on an ephemeral znode.
//
// renews reports whether ctx itself can be used in a later session. It is false without Options.RenewSession, and if ctx is
// pinned already.
func (c *Client) PinSession(ctx context.Context) (pinned context.Context, renews bool) {
	if !c.opt.RenewSession || c.pinOf(ctx) != 0 {
		return ctx, false
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return context.WithValue(ctx, pin{c}, c.session), true
}

// pinOf returns the number of the session to which ctx is pinned, or 0.
func (c *Client) pinOf(ctx context.Context) int {
	if !c.opt.RenewSession {
		return 0
	}
	session, _ := ctx.Value(pin{c}).(int)
	return session
}

// renew prepares a new session after an expiry, and reports whether the client goes on.
func (c *Client) renew(server string) bool {
	c.mu.Lock()
	if !c.opt.RenewSession || c.closing || c.final != nil {
		c.mu.Unlock()
		return false
	}
	expired := c.sessionID
	c.session++
	// The server that opens a session has caught up. The zxid may be of a history that was replaced.
	c.sessionID, c.password, c.lastZxid, c.lease = 0, [wire.PasswordBytes]byte{}, 0, lease{}
	c.queue = slices.DeleteFunc(c.queue, func(req *request) bool {
		pinned := req.session != 0
		if pinned {
			c.finish(req, nil, ErrSessionExpired)
		}
		return pinned
	})
	c.watches.end(ErrSessionExpired, watchData, watchExist, watchChild)
	c.mu.Unlock()
	c.warn("the ZooKeeper session expired; continuing with a new one", "session", expired)
	c.setState(StateExpired, server, ErrSessionExpired)
	return true
}

// outage is a time without a connection. It belongs to run's goroutine.
type outage struct {
	since  time.Time
	behind time.Time // since when servers know the session, but not the last transaction that it has seen
}

// sessionIsGone finds out whether a server has hung up because its data was replaced by older data: by a restore, or by the
// restart of a server without a disk. Servers turn a client away in silence if it has seen a later transaction than they have, just
// as they do without a leader. So the client asks again without naming its transaction.
//
// Time alone proves nothing, because sessions survive an outage of any length.
func (c *Client) sessionIsGone(o *outage, server string, limit time.Duration) bool {
	c.mu.Lock()
	hello, timeout := c.hello(), c.timeout
	due := time.Since(o.since) >= timeout && hello.LastZxidSeen != 0
	if due && c.guest { // it gets a new session anyway
		c.lastZxid, due = 0, false
	}
	c.mu.Unlock()
	if !due {
		return false
	}
	hello.LastZxidSeen, hello.ReadOnly, hello.Operator = 0, false, false
	conn, _, err := c.open(server, &hello, limit)
	if err != nil {
		return errors.Is(err, ErrSessionExpired)
	}
	conn.close()
	if o.behind.IsZero() || time.Since(o.behind) > 2*timeout { // the server may just have found a leader, or lag
		o.behind = time.Now()
	}
	return time.Since(o.behind) >= timeout
}

// noticeAfter is how long the client tries before it logs why there is no connection, and noticeEvery how often it repeats that.
const (
	noticeAfter = 2 * time.Second
	noticeEvery = 30 * time.Second
)

// report logs why there is no connection, until stop is called.
func (c *Client) report() (stop func()) {
	stopped := make(chan struct{})
	go func() {
		for wait := noticeAfter; ; wait = noticeEvery {
			select {
			case <-stopped:
				return
			case <-time.After(wait):
			}
			c.mu.Lock()
			reason := c.lastErr
			c.mu.Unlock()
			if reason == nil {
				reason = errors.New("no answer")
			}
			c.warn("not connected to any ZooKeeper server; still trying", "reason", reason)
		}
	}()
	return func() { close(stopped) }
}

// warn logs what a program without Options.OnState would not learn otherwise.
func (c *Client) warn(text string, args ...any) {
	if !c.watched {
		slog.Warn(text, append([]any{"servers", c.opt.Servers}, args...)...)
	}
}
