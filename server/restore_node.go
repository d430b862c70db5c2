package server

import (
	"context"
	"fmt"
	"math"
	"net"
	"sync"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/server/remote"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// openUnreachable starts a server that forms a cluster by itself, and has no sockets. Only this process can reach it.
func openUnreachable(id zxid.ServerID, dir string) (*node.Node, error) {
	const forClients, forElections, forFollowers = "unreachable:1", "unreachable:2", "unreachable:3"
	clients, err := socket.NewListener(newSilentListener())
	if err != nil {
		return nil, err
	}
	return node.Open(node.Options{
		ID:                 id,
		DataDir:            dir,
		Members:            []engine.Member{{ID: id, Voter: true, ServerAddress: forElections, LeaderAddress: forFollowers}},
		ClientAddress:      forClients,
		Opened:             map[string]*socket.Listener{forClients: clients},
		PeerPorts:          map[string]net.Listener{forElections: newSilentListener(), forFollowers: newSilentListener()},
		SnapshotBytes:      math.MaxInt64 / 1024, // its state is saved only once, by the caller
		SnapshotBytesSet:   true,
		SnapshotRecords:    math.MaxInt32,
		SnapshotRecordsSet: true,
		Log:                zerolog.Nop(),
	})
}

// dialUnreachable opens an operator's session with a server from openUnreachable. It waits until the server serves
// clients, and fails if the server stops first.
func dialUnreachable(ctx context.Context, n *node.Node) (*client.Client, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-n.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	zk, err := dialSelf(ctx, n, client.Options{Operator: true, FrameBytesMax: remote.OperatorFrameBytesMax})
	if err != nil {
		return nil, fmt.Errorf("the restore's own server does not answer: %w", err)
	}
	return zk, nil
}

// silentListener never accepts a connection.
type silentListener struct {
	closed    chan struct{}
	closeOnce sync.Once
}

func newSilentListener() *silentListener { return &silentListener{closed: make(chan struct{})} }

func (l *silentListener) Accept() (net.Conn, error) {
	<-l.closed
	return nil, net.ErrClosed
}

func (l *silentListener) Close() error {
	l.closeOnce.Do(func() { close(l.closed) })
	return nil
}

func (*silentListener) Addr() net.Addr { return &net.TCPAddr{} }
