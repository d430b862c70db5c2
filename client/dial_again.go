package client

import (
	"context"
	"slices"
)

// DialAgain opens another session with this client's options and logins, for example to add a
// login that the first session must not get. The new client does not call Options.OnState.
func (c *Client) DialAgain(ctx context.Context) (*Client, error) {
	return c.dialAgain(ctx, c.opt.Chroot)
}

// DialWithoutChroot is DialAgain for a session that sees the whole tree.
func (c *Client) DialWithoutChroot(ctx context.Context) (*Client, error) {
	return c.dialAgain(ctx, "")
}

func (c *Client) dialAgain(ctx context.Context, chroot string) (*Client, error) {
	o := c.opt
	o.Chroot = chroot
	// The Dialer in these options already applies TLS, so it must not be wrapped a second time.
	o.TLS = nil
	o.OnState = func(StateChange) {}
	if !c.hasReplyLimit {
		o.ReplyBytesMax = 0
	}
	other, err := newClient(o)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	other.credentials = slices.Clone(c.credentials)
	other.logins = slices.Clone(c.logins)
	c.mu.Unlock()
	return other.start(ctx)
}
