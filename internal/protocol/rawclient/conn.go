// Package rawclient reads and writes single frames of ZooKeeper's protocol, for programs that must send exactly these
// bytes, or see every reply: load generators and tests.
package rawclient

import (
	"errors"
	"fmt"
	"io"
	"net"

	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrProtocol means that a server violated the protocol.
var ErrProtocol = errors.New("a server broke the protocol")

const (
	// BufferMin is the size up to which a small read buffer may grow in one step, if a frame needs that much. Beyond
	// it, the buffer doubles.
	BufferMin = 16 << 10
	// replyBytesMax limits the size of replies. It fits a million children with long names.
	replyBytesMax = 1 << 29
)

// Conn is a connection to a server. One goroutine may write while another one reads.
type Conn struct {
	net.Conn
	in         []byte // in[start:end] is not consumed yet
	start, end int
}

// NetConn returns the underlying connection.
func (c *Conn) NetConn() net.Conn { return c.Conn }

// New returns a connection whose read buffer begins with this size.
func New(nc net.Conn, buffer int) *Conn { return &Conn{Conn: nc, in: make([]byte, buffer)} }

// Whole returns the payload of the next frame if all of it has arrived. Otherwise the result 'need' says how many bytes
// the buffer must hold.
func (c *Conn) Whole() (payload []byte, need int, err error) {
	b := c.in[c.start:c.end]
	if len(b) < wire.FrameHeaderBytes {
		return nil, wire.FrameHeaderBytes, nil
	}
	n, ok := wire.FrameLength([4]byte(b[:4]), replyBytesMax)
	if !ok {
		return nil, 0, fmt.Errorf("%w: a frame of %d bytes", ErrProtocol, n)
	}
	if len(b) < wire.FrameHeaderBytes+n {
		return nil, wire.FrameHeaderBytes + n, nil
	}
	c.start += wire.FrameHeaderBytes + n
	return b[wire.FrameHeaderBytes : wire.FrameHeaderBytes+n], 0, nil
}

// Fill reads once. The buffer grows with the bytes that have arrived, not with the length that a frame claims.
func (c *Conn) Fill(need int) error {
	if c.start > 0 {
		c.end = copy(c.in, c.in[c.start:c.end])
		c.start = 0
	}
	if c.end == len(c.in) {
		grown := make([]byte, min(max(2*c.end, BufferMin), max(need, 2*c.end)))
		copy(grown, c.in[:c.end])
		c.in = grown
	}
	n, err := c.Read(c.in[c.end:])
	c.end += n
	switch {
	case n > 0:
		return nil
	// ZooKeeper may send the length of a reply and then close the connection.
	case errors.Is(err, io.EOF) && c.end > wire.FrameHeaderBytes:
		return io.ErrUnexpectedEOF
	}
	return err
}

// Next waits for the next frame. The payload is valid until the next call.
func (c *Conn) Next() ([]byte, error) {
	for {
		payload, need, err := c.Whole()
		if payload != nil || err != nil {
			return payload, err
		}
		if err := c.Fill(need); err != nil {
			return nil, err
		}
	}
}

// Reply waits for the next reply or event. The body is valid until the next call.
func (c *Conn) Reply() (wire.ReplyHeader, []byte, error) {
	payload, err := c.Next()
	if err != nil {
		return wire.ReplyHeader{}, nil, err
	}
	return DecodeReply(payload)
}

// DecodeReply splits the payload of a reply or an event.
func DecodeReply(payload []byte) (h wire.ReplyHeader, body []byte, err error) {
	r := wire.NewReader(payload)
	if h.Decode(&r); !r.OK() {
		return h, nil, fmt.Errorf("%w: a reply of %d bytes", ErrProtocol, len(payload))
	}
	return h, r.Rest(), nil
}

// Connect performs the handshake. If the reply has no session ID, the server did not accept the session.
func (c *Conn) Connect(hello *wire.ConnectRequest) (answer wire.ConnectResponse, err error) {
	if _, err := c.Write(wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0)); err != nil {
		return answer, err
	}
	payload, err := c.Next()
	if err != nil {
		return answer, err
	}
	r := wire.NewReader(payload)
	if answer.Decode(&r); !r.OK() {
		err = fmt.Errorf("%w: a handshake of %d bytes", ErrProtocol, len(payload))
	}
	return answer, err
}

// Record is the body of a request.
type Record interface{ Append(dst []byte) []byte }

// AppendRequest appends a request. Its body may be nil.
func AppendRequest(dst []byte, xid int32, op wire.OpCode, body Record) []byte {
	start := len(dst)
	dst = wire.RequestHeader{Xid: xid, Op: op}.Append(wire.BeginFrame(dst))
	if body != nil {
		dst = body.Append(dst)
	}
	return wire.EndFrame(dst, start)
}
