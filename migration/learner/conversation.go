package learner

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Conversation is a connection between a ZooKeeper and a server that has the place of another one. Package standin decides
// what that server says.
type Conversation struct {
	link    *link
	sending time.Duration // how long it may take
}

// Converse connects to the port for followers of a ZooKeeper, where only a leader listens.
func (l *Learner) Converse(ctx context.Context, address string) (*Conversation, error) {
	k, err := dial(ctx, l.Dialer, address, l.Timeout)
	if err != nil {
		return nil, err
	}
	if err := l.logIn(k.conn); err != nil {
		return nil, errors.Join(err, k.conn.Close())
	}
	return &Conversation{k, l.Timeout}, nil
}

// Send sends packets in one write.
func (c *Conversation) Send(all []zookeeper.Packet) error {
	var b []byte
	for _, p := range all {
		b = p.Append(b)
	}
	return c.link.write(b, c.sending)
}

// Receive waits for a packet. The tree follows after a packet of the kind Snapshot.
func (c *Conversation) Receive() (zookeeper.Packet, error) {
	return zookeeper.ReadPacket(c.link.r, c.link.longest)
}

// HasMore reports whether a part of another packet has already arrived.
func (c *Conversation) HasMore() bool { return c.link.r.Buffered() > 0 }

// ReceiveTree passes a tree to a Receiver, and writes its bytes to a file.
func (c *Conversation) ReceiveTree(to zookeeper.Receiver, file io.Writer) error {
	return zookeeper.ReadSentTree(c.link.r, to, file)
}

// SetSilence sets how long the other server may send nothing. At first, this is the Learner's Timeout.
func (c *Conversation) SetSilence(max time.Duration) { c.link.timeout = max }

// Close ends the connection.
func (c *Conversation) Close() error { return c.link.conn.Close() }

// questionMax is the length of a packet from a follower. Only the acknowledgement of an epoch and its introduction have data.
const questionMax = 1 << 12

// Answer returns the Conversation on a connection that another server has opened. It may be silent for this long.
func Answer(conn net.Conn, silence time.Duration) *Conversation {
	k := newLink(conn, silence)
	k.longest = questionMax
	return &Conversation{k, silence}
}

// SendTree sends a tree that has all transactions up to last. It has the format of zookeeper.WriteTree.
func (c *Conversation) SendTree(last int64, write func(io.Writer) error) error {
	err := c.link.send(&packet{Kind: zookeeper.Snapshot, Zxid: last})
	if err != nil {
		return err
	}
	b := bufio.NewWriterSize(partWriter{c}, 1<<18)
	if err := write(b); err != nil {
		return err
	}
	_, _ = b.Write(wire.AppendString(nil, zookeeper.TreeEnd)) // Flush returns the error
	return b.Flush()
}

// partWriter writes to a server that may need time for each part.
type partWriter struct{ *Conversation }

func (p partWriter) Write(b []byte) (int, error) { return len(b), p.link.write(b, p.sending) }
