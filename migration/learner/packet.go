package learner

import (
	"bufio"
	"context"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

type packet = zookeeper.Packet

// packetBytesMax is more than a hundred times ZooKeeper's default limit for a transaction.
const packetBytesMax = 128 << 20

// link is a connection to another server.
type link struct {
	conn    net.Conn
	r       *bufio.Reader // reads through Read
	timeout time.Duration // how long the other server may be silent
	epoch   int64
	longest int32 // bytes of a packet that the other server may send
	sending sync.Mutex
}

// Read implements io.Reader. It fails if nothing arrives within the timeout.
func (l *link) Read(p []byte) (int, error) {
	if err := l.conn.SetReadDeadline(time.Now().Add(l.timeout)); err != nil {
		return 0, err
	}
	return l.conn.Read(p)
}

func (l *link) send(p *packet) error { return l.write(p.Append(nil), l.timeout) }

// write sends packets.
func (l *link) write(b []byte, timeout time.Duration) error {
	l.sending.Lock()
	defer l.sending.Unlock()
	if err := l.conn.SetWriteDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	_, err := l.conn.Write(b)
	return err
}

func (l *link) receive() (*packet, error) {
	p, err := zookeeper.ReadPacket(l.r, l.longest)
	return &p, err
}

// Dialer opens connections to the ensemble's servers.
type Dialer func(ctx context.Context, network, address string) (net.Conn, error)

// dialTime is the timeout for connecting to a server, and for each login.
const dialTime = 2 * time.Second

func dial(ctx context.Context, dialer Dialer, address string, timeout time.Duration) (*link, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTime)
	defer cancel()
	conn, err := dialer(ctx, "tcp", address)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", address, err)
	}
	return newLink(conn, timeout), nil
}

func newLink(conn net.Conn, timeout time.Duration) *link {
	l := &link{conn: conn, timeout: timeout, longest: packetBytesMax}
	l.r = bufio.NewReaderSize(l, 1<<18)
	return l
}
