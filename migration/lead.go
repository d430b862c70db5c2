package migration

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/files/textfile"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// ReadEnsemble reads the file that describes the ZooKeeper servers to lead.
func ReadEnsemble(file string) ([]wire.EnsembleServer, error) {
	text, err := textfile.Read(file)
	if err != nil {
		return nil, err
	}
	ensemble, err := wire.ParseEnsemble(string(text))
	if err == nil && len(ensemble) == 0 {
		err = errors.New("no line server.N=HOST:PORT:PORT;HOST:PORT found")
	}
	for _, s := range ensemble {
		switch {
		case s.Number == 0:
			err = errors.New("server.0 cannot follow, because 'lead' needs this number; give the server a free one")
		case s.ClientPort == 0 && s.SecurePort == 0:
			err = fmt.Errorf("server.%d has no client port: add ;HOST:PORT to its line", s.Number)
		}
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", file, err)
	}
	return ensemble, nil
}

// Replica is a server in this process that follows a cluster.
type Replica interface {
	// WithStateLocked calls a function with the server's state, which does not change during the call.
	WithStateLocked(func(*replica.State))
}

// errFollower is the error for a cluster that is still copying another one. The copied znodes keep the original's
// zxids, and ZooKeeper servers cannot derive those zxids from this cluster's own transactions.
var errFollower = errors.New("this cluster is itself a copy of another one; let it take over with 'zabkeeper migrate' first")

// Lead lets a leader accept ZooKeeper servers at the given addresses, and send them the replica's tree and
// transactions, until the returned function is called. The function 'guard' wraps each listener; see AcceptOnly.
func Lead(ctx context.Context, from Replica, leader *learner.Leader, guard func(net.Listener) net.Listener,
	addresses ...string) (stop func(), err error) {
	if err := attach(leader, from); err != nil {
		return nil, err
	}
	// Ignore the caller's cancellation: after an interrupt, a switch to ZooKeeper still has to end cleanly.
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var all sync.WaitGroup
	stop = func() {
		cancel()
		all.Wait()
	}
	for _, address := range addresses {
		listener, err := resolver.ListenContext(ctx, address)
		if err != nil {
			stop()
			return nil, err
		}
		all.Go(func() { leader.Serve(ctx, guard(listener)) })
	}
	return stop, nil
}

// attach gives a leader the replica's tree, and every transaction that the replica applies from now on.
func attach(leader *learner.Leader, from Replica) (err error) {
	from.WithStateLocked(func(s *replica.State) {
		leader.Begin(int64(s.Zxid))
		if s.Tree.Format3() {
			leader.Log("warning: ZooKeeper gets all znodes, but lacks the writes of data format 3, which ClickHouse may need")
		}
		if _, copies := s.Tree.Mirror().Original(); copies {
			err = errFollower
		}
		if last, _, final := s.Tree.Mirror().Successor(); final {
			leader.Release(int64(last)) // an earlier run was interrupted
		}
		s.ZooKeeper = func(after *replica.State, entry []byte) {
			end, _, _ := after.Tree.Mirror().Successor()
			leader.Broadcast(int64(after.Zxid), entry, int64(end))
		}
	})
	leader.Copy = func(to io.Writer, joined func(int64)) (err error) {
		from.WithStateLocked(func(s *replica.State) {
			_, err = zookeeper.WriteTree(to, s.Tree.ZooKeeperContents(s.Zxid, nil, nil))
			joined(int64(s.Zxid))
		})
		return err
	}
	return err
}
