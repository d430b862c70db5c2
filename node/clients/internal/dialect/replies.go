package dialect

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/wire"
)

// HandleSetReplyLimit stores the largest reply that this client accepts.
func (c *Client) HandleSetReplyLimit(request []byte, reply output.Reply) {
	var limit wire.ReplyLimit
	body := wire.NewReader(request)
	limit.Decode(&body)
	switch {
	case !body.OK():
		reply.Fail(wire.ErrMarshalling)
	case limit.Bytes != 0 && limit.Bytes < wire.ReplyLimitMin:
		reply.Fail(wire.ErrBadArguments)
	default:
		c.reader.ReplyBytesMax = int(limit.Bytes)
		reply.SetBuffer(limit.Append(reply.Buffer()))
	}
}

// replyLimit returns the client's own limit, or the default if it has set none.
func (c *Client) replyLimit() int {
	if c.reader.ReplyBytesMax > 0 {
		return c.reader.ReplyBytesMax
	}
	return c.settings.ReplyBytesMax
}

// HasReplyLimit reports whether FailReadReplyIfTooLong can refuse anything.
func (c *Client) HasReplyLimit() bool { return c.replyLimit() > 0 }

// AcceptsReplySize reports whether a body of this length is within the client's limits.
func (c *Client) AcceptsReplySize(bodyBytes int) bool {
	if limit := c.replyLimit(); limit > 0 && wire.ReplyHeaderBytes+bodyBytes > limit {
		return false
	}
	return bodyBytes <= c.reader.BytesMax()
}

// ReplaceWriteReplyIfTooLong replaces a reply that is too long for the client by an error code which says that the write
// has succeeded. A client that has set no limit would read any code as a failure, so it gets the full reply.
func (c *Client) ReplaceWriteReplyIfTooLong(r *pipeline.Request, reply output.Reply) {
	if limit := c.reader.ReplyBytesMax; limit > 0 && reply.PayloadBytes() > limit {
		c.refuseReply(r, reply, limit, wire.ErrDoneReplyTooLarge)
	}
}

// FailReadReplyIfTooLong replaces a reply that is too long for the client by an error, and reports whether it did.
func (c *Client) FailReadReplyIfTooLong(r *pipeline.Request, reply output.Reply) (refused bool) {
	limit := c.replyLimit()
	if limit == 0 || reply.PayloadBytes() <= limit {
		return false
	}
	code := wire.ErrReplyTooLarge
	if c.reader.ReplyBytesMax == 0 {
		code = wire.ErrMarshalling // a code that ZooKeeper's clients know
	}
	c.refuseReply(r, reply, limit, code)
	return true
}

// refuseReply replaces the reply by an error, and logs the refusal.
func (c *Client) refuseReply(r *pipeline.Request, reply output.Reply, limit int, code wire.ErrorCode) {
	size := reply.PayloadBytes()
	c.FailReply(reply, code)
	c.who.LogRefusal(clientlog.ReplyTooLong,
		clientlog.Details{
			Subject: r.Op.String(),
			Path:    string(pipeline.PathOf(r.Op, r.Body)),
			Size:    int64(size),
			Limit:   int64(limit),
		})
}

// ReportOversizedRead logs a read whose result exceeds the client's limit, and reports whether the connection must be
// closed.
//
// The connection must be closed if the request is a multiRead with several reads. A client of ZooKeeper also loses its
// connection when a reply exceeds its own limit. After a lost connection, Pulsar repeats the reads one at a time,
// whereas it treats an error as final. zabkeeper's own client and ClickHouse are never disconnected here, and get the
// error instead.
func (c *Client) ReportOversizedRead(op wire.OpCode, body, path []byte) (disconnect bool) {
	limit := int64(c.reader.BytesMax())
	handlesError := c.reader.Native || c.reader.Keeper
	if op == wire.OpMultiRead && !handlesError && hasSeveralReads(body) {
		c.who.LogRefusal(clientlog.MultiReadTooLong, clientlog.Details{Limit: limit})
		return true
	}
	c.logOversized("reply", clientlog.ReadTooLong, clientlog.Details{Subject: op.String(), Path: string(path), Limit: limit})
	return false
}

func hasSeveralReads(multiRead []byte) bool {
	m := wire.NewMultiReader(multiRead)
	m.Next()
	new(wire.PathWatchRequest).Decode(&m.Reader)
	_, more := m.Next()
	return more
}

// WarnIfReplyNearLimit warns of a reply that is, or will soon be, too long for a client with the same limit as the server. It does
// not warn of a multiRead, which is long because of the client's batching, and not because of one znode.
func (c *Client) WarnIfReplyNearLimit(op wire.OpCode, path []byte, size int) {
	// The remaining work is in warnOfLongReply, so that the compiler can inline this function.
	if size > c.settings.FrameBytesMax/2 {
		c.warnOfLongReply(op, path, size)
	}
}

func (c *Client) warnOfLongReply(op wire.OpCode, path []byte, size int) {
	if !c.nearsFrameLimit(size) || op == wire.OpMultiRead || c.reader.Native {
		return
	}
	r := clientlog.LongReply
	if size > c.settings.FrameBytesMax {
		r = clientlog.OverlongReply
	}
	c.logOversized("reply", r, clientlog.Details{Path: string(path), Size: int64(size), Limit: int64(c.settings.FrameBytesMax)})
}
