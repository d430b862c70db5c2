package learner

import (
	"bufio"
	"context"
	"io"
	"net"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

type packet = zookeeper.Packet

// Dialer opens connections to the ensemble's servers.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

const (
	// dialTime is the timeout for connecting to a server, and for each login.
	dialTime = 2 * time.Second
	// packetBytesMax is more than a hundred times ZooKeeper's default limit for a transaction.
	packetBytesMax = 128 << 20
	// followerPacketBytesMax is the longest packet that a follower may send. Only its introduction and its acknowledgement
	// of an epoch have data.
	followerPacketBytesMax = 1 << 12
)

// Conversation is either end of a connection on ZooKeeper's quorum port, over which a leader and a follower talk. It
// only sends and receives packets; its users implement the protocol. One goroutine may receive while others send.
type Conversation struct {
	conn        net.Conn
	r           *bufio.Reader // reads through timeoutConn
	readTimeout time.Duration // how long the other server may send nothing
	packetLimit int32         // the size of the longest packet that the other server may send
	epoch       int64         // the leader's epoch; only this package's handshakes set it

	sending      sync.Mutex
	writeTimeout time.Duration // how long one write may take
}

func newConversation(conn net.Conn, timeout time.Duration, packetLimit int32) *Conversation {
	c := &Conversation{conn: conn, readTimeout: timeout, writeTimeout: timeout, packetLimit: packetLimit}
	c.r = bufio.NewReaderSize(timeoutConn{c}, 1<<18)
	return c
}

// timeoutConn reads and writes with the time limits of a Conversation, which apply to each call.
type timeoutConn struct{ *Conversation }

func (c timeoutConn) Read(p []byte) (int, error) {
	if err := c.conn.SetReadDeadline(time.Now().Add(c.readTimeout)); err != nil {
		return 0, err
	}
	return c.conn.Read(p)
}

func (c timeoutConn) Write(b []byte) (int, error) {
	c.sending.Lock()
	defer c.sending.Unlock()
	if err := c.conn.SetWriteDeadline(time.Now().Add(c.writeTimeout)); err != nil {
		return 0, err
	}
	return c.conn.Write(b)
}

func (l *Learner) dial(ctx context.Context, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	return l.Dialer(ctx, "tcp", address)
}

// Converse connects to the port on which a ZooKeeper accepts followers. Only a leader listens there.
func (l *Learner) Converse(ctx context.Context, address string) (*Conversation, error) {
	conn, err := l.dial(ctx, address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
	if err := l.logIn(conn); err != nil {
		_ = conn.Close()
		return nil, err
	}
	return newConversation(conn, l.Timeout, packetBytesMax), nil
}

// Answer returns the Conversation on a connection that another server has opened. The second argument is the read
// timeout.
func Answer(conn net.Conn, silence time.Duration) *Conversation {
	return newConversation(conn, silence, followerPacketBytesMax)
}

// Send sends packets in one write.
func (c *Conversation) Send(all []zookeeper.Packet) error {
	var b []byte
	for _, p := range all {
		b = p.Append(b)
	}
	_, err := timeoutConn{c}.Write(b)
	return err
}

func (c *Conversation) send(all ...packet) error { return c.Send(all) }

// Receive waits for a packet. The tree follows after a packet of the kind Snapshot.
func (c *Conversation) Receive() (zookeeper.Packet, error) {
	return zookeeper.ReadPacket(c.r, c.packetLimit)
}

// expect is Receive for a handshake, in which only one kind of packet is valid. Any other kind is an error.
func (c *Conversation) expect(kind zookeeper.PacketKind) (packet, error) {
	p, err := c.Receive()
	if err == nil && p.Kind != kind {
		err = zookeeper.ErrPacket
	}
	return p, err
}

// HasMore reports whether a part of another packet has already arrived.
func (c *Conversation) HasMore() bool { return c.r.Buffered() > 0 }

// ReceiveTree passes a tree to a Receiver, and writes its bytes to a file.
func (c *Conversation) ReceiveTree(to zookeeper.Receiver, file io.Writer) error {
	return zookeeper.ReadSentTree(c.r, to, file)
}

// SetSilence sets the read timeout, which is how long the other server may send nothing. Its initial value is the
// Learner's Timeout, or the timeout that was passed to Answer.
func (c *Conversation) SetSilence(max time.Duration) { c.readTimeout = max }

// Close ends the connection.
func (c *Conversation) Close() error {
	socket.Abort(c.conn)
	return nil
}

// SendTree sends a tree that has all transactions up to the given zxid. The function must write it in the format of
// zookeeper.WriteTree.
func (c *Conversation) SendTree(last int64, write func(io.Writer) error) error {
	if err := c.send(packet{Kind: zookeeper.Snapshot, Zxid: last}); err != nil {
		return err
	}
	b := bufio.NewWriterSize(timeoutConn{c}, 1<<18)
	if err := write(b); err != nil {
		return err
	}
	_, _ = b.Write(wire.AppendString(nil, zookeeper.TreeEnd)) // Flush returns the error
	return b.Flush()
}
