package clients

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/internal/access"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// appendBody appends the body of a reply, or changes its header to an error.
func (c *Conn) appendBody(r *request, start int) {
	switch r.op {
	case wire.OpPing, wire.OpCloseSession, wire.OpAuth:
	case wire.OpSync:
		c.appendSync(r, start)
	case wire.OpWhoAmI:
		c.out.buf = (&wire.WhoAmIResponse{Clients: c.users()}).Append(c.out.buf)
	case wire.OpSetReplyLimit:
		c.setReplyLimit(r, start)
	case wire.OpLinearizable:
		var inner wire.LinearizableRequest
		body := wire.NewReader(r.body)
		inner.Decode(&body)
		if !body.OK() || inner.Op.Class() != wire.ClassRead {
			c.failReply(start, wire.ErrMarshalling)
			return
		}
		c.appendRead(r, inner.Op, inner.Body, start)
	default:
		c.appendRead(r, r.op, r.body, start)
	}
}

// appendRead appends the result of a read. It registers a watch only if the client gets the result.
func (c *Conn) appendRead(r *request, op wire.OpCode, body []byte, start int) {
	// The lookahead has only asked for the Stat, which the access rules also show of the parents of a client's subtree.
	if guard := c.guard(); c.lookahead.shared != nil && !guard.Allows(c.lookahead.result.Path, access.Read) {
		c.lookahead.shared = nil
	}
	if shared := c.lookahead.shared; shared != nil {
		c.reportRead(op)
		c.cost += c.lookahead.result.Cost
		c.finishRead(op, &c.lookahead.result, start, len(shared.body))
		return
	}
	out, res := c.s.state.Current().Tree.Read(op, body, &c.reader, c.out.buf)
	c.reportRead(op)
	c.out.buf = out
	c.cost += res.Cost
	if res.Err != wire.OK {
		c.failRead(op, body, &res, start)
		return
	}
	if limit := c.replyLimit(); limit > 0 && c.payloadBytes(start) > limit {
		code := wire.ErrReplyTooLarge
		if c.reader.ReplyBytesMax == 0 {
			code = wire.ErrMarshalling // a code that ZooKeeper's clients know
		}
		c.refuseReply(r, start, limit, code)
		return
	}
	c.cacheReply(op, body, start)
	bodyBytes := c.payloadBytes(start) - wire.ReplyHeaderBytes
	if op == wire.OpGetData && string(res.Path) == configPath {
		c.showMemberList(start)
	}
	if op == wire.OpExists && string(res.Path) == configPath {
		c.showMemberListStat(body, start)
	}
	c.finishRead(op, &res, start, bodyBytes)
}

// finishRead counts a read that has succeeded, and registers its watch.
func (c *Conn) finishRead(op wire.OpCode, res *tree.ReadResult, start, bodyBytes int) {
	if len(res.Path) > 0 {
		c.unreported.bytes.add(res.Path, bodyBytes)
		c.noteLongReply(op, res.Path, wire.ReplyHeaderBytes+bodyBytes)
	}
	if res.Watch != tree.WatchNone {
		c.addWatch(res, start)
	}
}

// appendSharedBody completes the frame that began at start with the body in c.lookahead, and returns the length of that. A read that
// was refused gets none.
func (c *Conn) appendSharedBody(r *request, start int) int {
	shared := c.lookahead.shared
	c.lookahead = lookahead{}
	if r.code != wire.OK {
		return 0
	}
	binary.BigEndian.PutUint32(c.out.buf[start:], uint32(wire.ReplyHeaderBytes+len(shared.body)))
	c.addShared(piece{bytes: shared.body, shared: &shared.sharedMemory}, len(shared.body))
	return len(shared.body)
}

// failRead answers a read with its error. It may still register a watch, as exists does for a missing znode.
func (c *Conn) failRead(op wire.OpCode, body []byte, res *tree.ReadResult, start int) {
	c.failReply(start, res.Err)
	if res.TooMuch {
		c.refuseLongRead(op, body, res, start)
	}
	if res.Watch != tree.WatchNone {
		c.addWatch(res, start)
	}
}

// refuseLongRead reports a read that has exceeded its budget. A client that has combined several reads loses its connection, as
// it does with ZooKeeper when the reply exceeds its own limit: Pulsar then repeats them one at a time, but takes an error as final.
func (c *Conn) refuseLongRead(op wire.OpCode, body []byte, res *tree.ReadResult, start int) {
	c.s.Counters.ReplyRefused.Add(1)
	r := refusal{client: c.remote, limit: int64(c.reader.BytesMax()), setting: "read_bytes_max", metric: "large_replies_refused"}
	// zabkeeper's own client (Native) and ClickHouse (Keeper) get the error instead.
	if op == wire.OpMultiRead && !c.reader.Native && !c.reader.Keeper && hasSeveralReads(body) {
		c.failReply(start, errNoAnswer)
		c.s.refused("a client was disconnected, because the result of its multiRead is too long", r)
		return
	}
	r.path = string(res.Path)
	c.s.reportLong("reply", "a client got an error, because the result of "+op.String()+" is too long", r)
}

func hasSeveralReads(multiRead []byte) bool {
	m := wire.NewMultiReader(multiRead)
	m.Next()
	new(wire.PathWatchRequest).Decode(&m.Reader)
	_, more := m.Next()
	return more
}

// withdrawReply removes the reply that began at start if its code is errNoAnswer, closes the connection, and reports whether it did.
func (c *Conn) withdrawReply(start int) bool {
	headerEnd := start + wire.FrameHeaderBytes + wire.ReplyHeaderBytes
	if wire.ErrorCode(binary.BigEndian.Uint32(c.out.buf[headerEnd-4:])) != errNoAnswer {
		return false
	}
	c.out.buf = c.out.buf[:start]
	c.closeWhenSent()
	return true
}

// failReply replaces the reply that began at start by an error.
func (c *Conn) failReply(start int, code wire.ErrorCode) {
	headerEnd := start + wire.FrameHeaderBytes + wire.ReplyHeaderBytes
	c.out.buf = c.out.buf[:headerEnd]
	binary.BigEndian.PutUint32(c.out.buf[headerEnd-4:], uint32(code)) // the last field of the header
}

// appendSync returns the path of the request, valid or not.
func (c *Conn) appendSync(r *request, start int) {
	var p wire.PathRequest
	body := wire.NewReader(r.body)
	p.Decode(&body)
	if !body.OK() {
		c.failReply(start, body.Code())
		return
	}
	c.out.buf = p.Append(c.out.buf)
}

// setReplyLimit stores the largest reply that this client accepts.
func (c *Conn) setReplyLimit(r *request, start int) {
	var limit wire.ReplyLimit
	body := wire.NewReader(r.body)
	limit.Decode(&body)
	switch {
	case !body.OK():
		c.failReply(start, wire.ErrMarshalling)
	case limit.Bytes != 0 && limit.Bytes < wire.ReplyLimitMin:
		c.failReply(start, wire.ErrBadArguments)
	default:
		c.reader.ReplyBytesMax = int(limit.Bytes)
		c.out.buf = limit.Append(c.out.buf)
	}
}

// replyLimit returns the client's own limit, or the default if it has set none.
func (c *Conn) replyLimit() int {
	if c.reader.ReplyBytesMax > 0 {
		return c.reader.ReplyBytesMax
	}
	return c.s.opt.ReplyBytesMax
}

// payloadBytes returns the current length of the frame that began at start.
func (c *Conn) payloadBytes(start int) int { return len(c.out.buf) - start - wire.FrameHeaderBytes }

// limitWriteReply replaces a reply that is too long for the client by an error code which says that the write
// has succeeded. A client that has set no limit would read any code as a failure, so it gets the full reply.
func (c *Conn) limitWriteReply(r *request, start int) {
	if limit := c.reader.ReplyBytesMax; limit > 0 && c.payloadBytes(start) > limit {
		c.refuseReply(r, start, limit, wire.ErrDoneReplyTooLarge)
	}
}

// refuseReply replaces the reply by an error, and reports it.
func (c *Conn) refuseReply(r *request, start, limit int, code wire.ErrorCode) {
	size := c.payloadBytes(start)
	c.failReply(start, code)
	if cap(c.out.buf) > reusedBufferBytesMax && start == 0 {
		c.out.buf = append(make([]byte, 0, 4096), c.out.buf...) // free the large buffer
	}
	c.s.Counters.ReplyRefused.Add(1)
	c.s.refused("a client got an error, because the reply to "+r.op.String()+" is too long for it", refusal{client: c.remote,
		path: string(pathOf(r.op, r.body)), size: int64(size), limit: int64(limit),
		setting: "reply_bytes_max, or the client's own limit", metric: "large_replies_refused"})
}
