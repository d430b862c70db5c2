package clients

import (
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/wire"
)

// setReplyLimit stores the largest reply that this client accepts.
func (c *Conn) setReplyLimit(request []byte, reply output.Reply) {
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
		reply.Set(limit.Append(reply.Buffer()))
	}
}

// replyLimit returns the client's own limit, or the default if it has set none.
func (c *Conn) replyLimit() int {
	if c.reader.ReplyBytesMax > 0 {
		return c.reader.ReplyBytesMax
	}
	return c.s.opt.ReplyBytesMax
}

// accepts reports whether a body of this length is within the client's limits.
func (c *Conn) accepts(bodyBytes int) bool {
	if limit := c.replyLimit(); limit > 0 && wire.ReplyHeaderBytes+bodyBytes > limit {
		return false
	}
	return bodyBytes <= c.reader.BytesMax()
}

func (c *Conn) tooLargeCode() wire.ErrorCode {
	if c.reader.ReplyBytesMax == 0 {
		return wire.ErrMarshalling // a code that ZooKeeper's clients know
	}
	return wire.ErrReplyTooLarge
}

// limitWriteReply replaces a reply that is too long for the client by an error code which says that the write
// has succeeded. A client that has set no limit would read any code as a failure, so it gets the full reply.
func (c *Conn) limitWriteReply(r *request, reply output.Reply) {
	if limit := c.reader.ReplyBytesMax; limit > 0 && reply.PayloadBytes() > limit {
		c.refuseReply(r, reply, limit, wire.ErrDoneReplyTooLarge)
	}
}

// refuseReply replaces the reply by an error, and reports it.
func (c *Conn) refuseReply(r *request, reply output.Reply, limit int, code wire.ErrorCode) {
	size := reply.PayloadBytes()
	reply.Fail(code)
	c.s.Counters.ReplyRefused.Add(1)
	c.s.refused("a client got an error, because the reply to "+r.op.String()+" is too long for it", refusal{client: c.remote,
		path: string(pathOf(r.op, r.body)), size: int64(size), limit: int64(limit),
		setting: "reply_bytes_max, or the client's own limit", metric: "large_replies_refused"})
}

// expectsDisconnect reports whether a read that has exceeded its budget costs the client its connection, as it does with ZooKeeper when
// the reply exceeds the client's own limit. Pulsar then repeats the reads of a multiRead one at a time, but takes an error as final.
// zabkeeper's own client and ClickHouse get the error.
func (c *Conn) expectsDisconnect(q *query) bool {
	if q.op != wire.OpMultiRead || c.reader.Native || c.reader.Keeper {
		return false
	}
	m := wire.NewMultiReader(q.body)
	m.Next()
	new(wire.PathWatchRequest).Decode(&m.Reader)
	_, several := m.Next()
	return several
}

func (c *Conn) refuseLongMultiRead() {
	c.s.Counters.ReplyRefused.Add(1)
	c.s.refused("a client was disconnected, because the result of its multiRead is too long",
		refusal{client: c.remote, limit: int64(c.reader.BytesMax()), setting: "read_bytes_max", metric: "large_replies_refused"})
	c.closeWhenSent()
}

func (c *Conn) reportLongRead(q *query) {
	c.s.Counters.ReplyRefused.Add(1)
	c.s.reportLong("reply", "a client got an error, because the result of "+q.op.String()+" is too long", refusal{client: c.remote,
		path: string(q.result.Path), limit: int64(c.reader.BytesMax()), setting: "read_bytes_max", metric: "large_replies_refused"})
}
