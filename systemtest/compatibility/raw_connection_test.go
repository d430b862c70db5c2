package compatibility

import (
	"bytes"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/rawclient"
	"github.com/zabkeeper/zabkeeper/wire"
)

// replyTimeout is how long a server may take to answer.
const replyTimeout = 15 * time.Second

// RawConn is a connection that sends and reads only what it is told to.
type RawConn struct{ nc *rawclient.Conn }

// Dial opens a connection and sends nothing.
func Dial(address string) (*RawConn, error) {
	nc, err := net.DialTimeout("tcp", address, replyTimeout)
	if err != nil {
		return nil, err
	}
	return &RawConn{rawclient.New(nc, rawclient.BufferMin)}, nil
}

// Close closes the connection without closing its session.
func (c *RawConn) Close() { _ = c.nc.Close() }

// Write sends bytes as they are.
func (c *RawConn) Write(b []byte) error {
	_ = c.nc.SetWriteDeadline(time.Now().Add(replyTimeout))
	_, err := c.nc.Write(b)
	return err
}

// Send sends one frame.
func (c *RawConn) Send(payload []byte) error { return c.Write(framed(payload)) }

// Request sends one request.
func (c *RawConn) Request(xid int32, op wire.OpCode, body []byte) error {
	return c.Write(AppendRequest(nil, xid, op, body))
}

// encoded is the body of a request, byte by byte.
type encoded []byte

func (b encoded) Append(dst []byte) []byte { return append(dst, b...) }

// AppendRequest appends a request as a frame.
func AppendRequest(dst []byte, xid int32, op wire.OpCode, body []byte) []byte {
	return rawclient.AppendRequest(dst, xid, op, encoded(body))
}

// ReadFrame returns the payload of the next frame.
func (c *RawConn) ReadFrame() ([]byte, error) { return c.ReadFrameWithin(replyTimeout) }

// ReadFrameWithin is ReadFrame with another timeout.
func (c *RawConn) ReadFrameWithin(d time.Duration) ([]byte, error) {
	_ = c.nc.SetReadDeadline(time.Now().Add(d))
	b, err := c.nc.Next()
	return bytes.Clone(b), err
}

// Reply is a frame after the handshake: a reply or, with XidEvent, an event.
type Reply struct {
	wire.ReplyHeader
	Body []byte
}

// ReadReply returns the next reply or event.
func (c *RawConn) ReadReply() (Reply, error) { return c.ReadReplyWithin(replyTimeout) }

// ReadReplyWithin is ReadReply with another timeout.
func (c *RawConn) ReadReplyWithin(d time.Duration) (reply Reply, err error) {
	b, err := c.ReadFrameWithin(d)
	if err == nil {
		reply.ReplyHeader, reply.Body, err = rawclient.DecodeReply(b)
	}
	return reply, err
}

// Connect carries out the handshake.
func (c *RawConn) Connect(req *wire.ConnectRequest) (wire.ConnectResponse, error) {
	_ = c.nc.SetDeadline(time.Now().Add(replyTimeout))
	return c.nc.Connect(req)
}
