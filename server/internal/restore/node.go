package restore

import (
	"context"
	"errors"
	"fmt"
	"math"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// openOfflineNode starts a server that forms a cluster by itself, and has no sockets. Only this process can reach it.
func openOfflineNode(id zxid.ServerID, dir string) (*node.Node, error) {
	const forClients, forElections, forFollowers = "unreachable:1", "unreachable:2", "unreachable:3"
	clients, err := socket.NewListener(newSilentListener())
	if err != nil {
		return nil, err
	}
	return node.Open(node.Options{
		ID:                 id,
		DataDir:            dir,
		Members:            []engine.Member{{ID: id, Voter: true, ElectionAddress: forElections, LeaderAddress: forFollowers}},
		ClientAddress:      forClients,
		Opened:             map[string]*socket.Listener{forClients: clients},
		PeerPorts:          map[string]net.Listener{forElections: newSilentListener(), forFollowers: newSilentListener()},
		SegmentBytes:       16 << 20,             // so that the log takes little more space than the tree
		SnapshotBytes:      math.MaxInt64 / 1024, // its state is saved only once, by the caller
		SnapshotBytesSet:   true,
		SnapshotRecords:    math.MaxInt32,
		SnapshotRecordsSet: true,
		Log:                zerolog.Nop(),
	})
}

// fillThenCloseNode lets the function 'fill' write to a server from openOfflineNode, and then closes that server. If the
// server fails, or its disk is full, the sessions of 'fill' are closed, because they would wait for ever.
func fillThenCloseNode(n *node.Node, fill FillFunc) error {
	usable, stop := context.WithCancelCause(context.Background())
	var watcher sync.WaitGroup
	watcher.Go(func() { stop(awaitStorageFailure(usable, n)) })
	err := fill(func(ctx context.Context) (*client.Client, error) { return dialOfflineNode(ctx, usable, n) })
	if cause := context.Cause(usable); cause != nil {
		err = cause // the error of 'fill' only says that its session has ended
	}
	stop(nil)
	watcher.Wait()
	return errors.Join(n.Close(), err)
}

// awaitStorageFailure returns why the server cannot store any more, or nil once ctx has ended.
func awaitStorageFailure(ctx context.Context, n *node.Node) error {
	poll := time.NewTicker(50 * time.Millisecond)
	defer poll.Stop()
	for !n.WaitsForDiskSpace() {
		select {
		case <-poll.C:
		case <-n.Done():
			return errors.New("the restore's own server has stopped")
		case <-ctx.Done():
			return nil
		}
	}
	return fmt.Errorf("the restore's temporary copy: %w", syscall.ENOSPC)
}

// dialOfflineNode opens an operator's session with a server from openOfflineNode. It waits until the server serves
// clients. The waiting and the session both end with the context 'usable'.
func dialOfflineNode(ctx, usable context.Context, n *node.Node) (*client.Client, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(usable, cancel)()
	zk, err := remote.DialSelf(ctx, n.DialInternal, client.Options{Operator: true, FrameBytesMax: remote.OperatorFrameBytesMax})
	if err != nil {
		return nil, fmt.Errorf("the restore's own server does not answer: %w", err)
	}
	context.AfterFunc(usable, func() { _ = zk.Close(usable) }) // it does not wait, because that context has ended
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
