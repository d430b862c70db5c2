package replace

import (
	"bytes"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync/atomic"
)

// sharePorts opens this server's ports for stand-ins and ZooKeepers.
func (s *server) sharePorts() (err error) {
	network := &s.ensemble.Network
	if network.ServerListener == nil {
		if network.ServerListener, err = net.Listen("tcp", network.ServerListen); err != nil {
			return err
		}
	}
	if network.LeaderListener == nil {
		if network.LeaderListener, err = net.Listen("tcp", network.LeaderListen); err != nil {
			return errors.Join(err, network.ServerListener.Close())
		}
	}
	if wrap := s.ensemble.Encrypt; wrap != nil {
		network.ServerListener, network.LeaderListener = wrap(network.ServerListener), wrap(network.LeaderListener)
	}
	network.ServerListener, network.LeaderListener = sharedPort{network.ServerListener,
		s.elections.accept}, sharedPort{network.LeaderListener, s.acceptBorrower}
	return nil
}

// sharedPort is a port to which ZooKeepers and stand-ins connect.
type sharedPort struct {
	net.Listener
	zooKeeper func(net.Conn) // gets the connections of ZooKeepers, and does not block
}

// Accept implements net.Listener. The first bytes, which Read gets, tell which program has connected.
func (p sharedPort) Accept() (net.Conn, error) {
	c, err := p.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &sharedConn{Conn: c, zooKeeper: p.zooKeeper}, nil
}

// sharedConn is a connection of a stand-in or of a ZooKeeper. A ZooKeeper's connection is handed off, and the stand-in's
// transport sees it end at once.
type sharedConn struct {
	net.Conn
	zooKeeper    func(net.Conn)
	prefixedConn *prefixedConn // nil before the first bytes have arrived
	handedOff    atomic.Bool
}

// Read implements net.Conn.
func (v *sharedConn) Read(p []byte) (int, error) {
	if v.prefixedConn == nil {
		var first [4]byte
		if _, err := io.ReadFull(v.Conn, first[:]); err != nil {
			return 0, err
		}
		v.prefixedConn = &prefixedConn{v.Conn, io.MultiReader(bytes.NewReader(first[:]), v.Conn)}
		if isZooKeeper(first) {
			v.handedOff.Store(true)
			v.zooKeeper(v.prefixedConn)
			return 0, io.EOF
		}
	}
	return v.prefixedConn.Read(p)
}

// Encrypted returns the connection with TLS, or nil.
func (v *sharedConn) Encrypted() *tls.Conn {
	if encryptable, ok := v.Conn.(interface{ Encrypted() *tls.Conn }); ok {
		return encryptable.Encrypted()
	}
	t, _ := v.Conn.(*tls.Conn)
	return t
}

// isZooKeeper reports whether the first bytes of a connection come from a ZooKeeper. A stand-in begins with the length of its
// first message, which is above packetTypeMax. A ZooKeeper begins with the type of a packet or, on the port for elections, with a
// version below 0 or the upper half of its number.
func isZooKeeper(first [4]byte) bool {
	const packetTypeMax = 19
	return int32(binary.BigEndian.Uint32(first[:])) <= packetTypeMax
}

// Close implements net.Conn.
func (v *sharedConn) Close() error {
	if v.handedOff.Load() {
		return nil
	}
	return v.Conn.Close()
}

// prefixedConn is a connection whose first bytes were already read.
type prefixedConn struct {
	net.Conn
	all io.Reader
}

func (b *prefixedConn) Read(p []byte) (int, error) { return b.all.Read(p) }
