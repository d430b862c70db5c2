package client

import (
	"context"
	"errors"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrUnsupported is returned for an operation that only zabkeeper has, when the
// client is connected to a server without it. Nothing was sent. See
// docs/develop/extensions.md.
var ErrUnsupported = errors.New("the server does not have this extension of zabkeeper")

// Extensions is a set of zabkeeper's extensions to ZooKeeper's protocol.
type Extensions = wire.Extensions

// The extensions, for Extensions.Has.
const (
	ExtLinearizable    Extensions = 1 << 0 // Client.Linearizable
	ExtListPage        Extensions = 1 << 1 // Client.ListPage (without it, ListPage reads the whole list)
	ExtDeleteRecursive Extensions = 1 << 2 // Client.DeleteRecursive
	ExtCreateParents   Extensions = 1 << 3 // CreateOptions.Parents
	ExtCheckNotExists  Extensions = 1 << 4 // Ops.CheckNotExists
	ExtCheckCzxid      Extensions = 1 << 5 // Ops.CheckCzxid
	ExtReplyLimit      Extensions = 1 << 6 // the server enforces Options.ReplyBytesMax
	ExtMirror          Extensions = 1 << 7 // Client.Mirror
	ExtCopy            Extensions = 1 << 8 // Client.Copy
)

// Extensions asks the server which extensions it has; ZooKeeper has none. There is
// no need to call it first: the client checks every new connection by itself, and
// never sends an operation that the server does not have.
func (c *Client) Extensions(ctx context.Context) (Extensions, error) {
	req := c.newProbe()
	var set Extensions
	start := c.startRequest()
	body, err := c.do(ctx, req)
	switch {
	case err == nil:
		set = extensionsIn(body)
	case errors.Is(err, ErrNoNode), errors.Is(err, ErrNoAuth):
		err = nil
	}
	c.reportRequest(ctx, "extensions", "", start, err)
	if err != nil {
		return 0, &OpError{"extensions", wire.PathExtensions, err}
	}
	return set, nil
}

// newProbe returns a request that reads the list of extensions, ignoring the chroot.
// To ZooKeeper it is a read of a znode that does not exist.
func (c *Client) newProbe() *request {
	req := c.newRequest(wire.OpGetData)
	req.frame = watchRecord(nil)([]byte(wire.PathExtensions), req.frame)
	return req
}

// extensionsIn decodes the reply to a probe. A czxid other than 0 means that the
// server is a ZooKeeper in which a client created a znode of that name: ignore it.
func extensionsIn(body []byte) Extensions {
	var res wire.DataResponse
	r := wire.NewReader(body)
	if res.Decode(&r); !r.OK() || res.Stat.Czxid != 0 {
		return 0
	}
	return wire.ParseExtensions(res.Data)
}

// askExtensions sends the probe for extensions before a connection's first request other than a login. It cannot come
// before the logins, because a server that requires authentication would hang up. Requests that need an extension wait
// for the probe's reply.
func (c *Client) askExtensions(dst []byte) []byte {
	if c.extensionsAsked {
		return dst
	}
	c.extensionsAsked = true
	req := c.newProbe()
	req.onFinish = func(body []byte, err error) {
		if errors.Is(err, ErrConnectionLoss) {
			return
		}
		if errors.Is(err, ErrAuthRequired) { // the server hangs up and executes nothing that was sent after the probe
			c.failSent(&c.sent, err)
			c.failUntilLogin(err)
			return
		}
		c.extensionsKnown = true
		if err == nil {
			c.extensions = extensionsIn(body)
		}
		if c.extensions.Has(ExtReplyLimit) {
			limit := c.newRequest(wire.OpSetReplyLimit)
			limit.frame = (&wire.ReplyLimit{Bytes: int32(c.opt.ReplyBytesMax)}).Append(limit.frame)
			c.urgent = append(c.urgent, c.finishFrame(limit))
		}
		c.wakeWriter()
	}
	return c.send(dst, c.finishFrame(req))
}

// failUntilLogin fails the queued requests up to the first login, because the next connection would refuse them, too. The
// caller holds c.mu.
func (c *Client) failUntilLogin(err error) {
	n := 0
	for n < len(c.queue) && !allowedBeforeAuth(c.queue[n].op) {
		c.finish(c.queue[n], nil, err)
		n++
	}
	c.queue = slices.Delete(c.queue, 0, n)
}

// Mirror carries out one step of copying another cluster into this one. Only operators may do
// that. It exists for package migration; docs/internals/extension-records.md describes the steps.
func (c *Client) Mirror(ctx context.Context, step *wire.MirrorRequest) (wire.MirrorResponse, error) {
	req := c.newRequest(wire.OpMirror)
	req.needs = ExtMirror
	req.frame = step.Append(req.frame)
	var res wire.MirrorResponse
	err := c.call(ctx, "mirror", "", req, res.Decode)
	return res, err
}

// Copy reads a piece of the server's snapshots or log. Only operators and backups may do that. It exists for package backup;
// docs/internals/extension-records.md describes the records.
func (c *Client) Copy(ctx context.Context, piece *wire.CopyRequest) (wire.CopyResponse, error) {
	req := c.newRequest(wire.OpCopy)
	req.needs = ExtCopy
	req.frame = piece.Append(req.frame)
	var res wire.CopyResponse
	err := c.call(ctx, "copy", "", req, res.Decode)
	return res, err
}
