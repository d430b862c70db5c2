package source

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/zabkeeper/zabkeeper/backup"
	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
)

// Request says which cluster to copy, and with which keys.
type Request struct {
	Cluster remote.Cluster
	// Encrypted says that the user has named certificates for client connections. No server's certificate is then presented at
	// the client ports.
	Encrypted bool
	TLS       string // a directory with certificates or a file with a secret, as for 'serve --tls'
	keys      keys

	Lasting bool      // the copy must outlive any one server
	Host    string    // a follower's address for the cluster; "" for the one that reaches it
	Errors  io.Writer // for a follower's warnings
}

// Open returns a source for backups; see backup.Cluster.
func (r Request) Open(ctx context.Context, dir string, admitted func()) (backup.Source, error) {
	reader, follower, err := r.openReaderOrFollower(ctx, dir, admitted)
	switch {
	case err != nil:
		return nil, err
	case follower != nil:
		return follower, nil
	}
	admitted()
	return backup.Pull(ctx, reader)
}

// Replica is a state in this process that follows a cluster.
type Replica interface {
	// WithStateLocked calls a function with the state, which does not change during the call.
	WithStateLocked(func(*replica.State))
	// Done is closed if the Replica can follow no longer. Close then returns why.
	Done() <-chan struct{}
	Close() error
}

// StartReplica returns a Replica that has every write that was acknowledged before the call. It may keep files in a new directory
// with the given name.
func (r Request) StartReplica(ctx context.Context, dir string) (Replica, error) {
	reader, follower, err := r.openReaderOrFollower(ctx, dir, nil)
	switch {
	case err != nil:
		return nil, err
	case follower != nil:
		return follower, nil
	}
	return pull.Replicate(ctx, reader)
}

// awaitReachableCluster waits briefly for a server with a leader, and says why there is none. It returns the cluster as the user's keys
// reach it, and the same with TLS wherever that is possible.
func (r Request) awaitReachableCluster(ctx context.Context) (asNeeded, encrypted remote.Cluster, err error) {
	asNeeded, handshakeErr := r.withTLSIfRequired(ctx)
	if err := awaitElection(ctx, asNeeded); err != nil {
		return nil, nil, err
	}
	if err := join.AwaitAnswer(ctx, asNeeded, handshakeErr); err != nil {
		return nil, nil, err
	}
	if handshakeErr != nil {
		return asNeeded, asNeeded, nil
	}
	return asNeeded, r.preferTLS(ctx, asNeeded), nil
}

func openReader(ctx context.Context, cluster remote.Cluster) (*pull.Reader, error) {
	return pull.Open(ctx, cluster, pull.Options{Token: os.Getenv(join.TokenVariable), Lease: true})
}

var (
	errNoLeader  = errors.New("the cluster has no leader; see 'zabkeeper status'")
	errReplacing = errors.New("this command works only after the switch from ZooKeeper; " +
		"'zabkeeper status' names the next step. Until then, keep backing up ZooKeeper's files")
)

// pollEvery is how often a command looks for a leader.
const pollEvery = 50 * time.Millisecond

// awaitElection returns an error if the cluster has no leader for longer than an election takes.
func awaitElection(ctx context.Context, cluster remote.Cluster) error {
	for began := time.Now(); ; time.Sleep(pollEvery) {
		err := checkHasLeader(ctx, cluster)
		if err == nil || time.Since(began) > remote.ElectionTimeout || ctx.Err() != nil {
			return err
		}
	}
}

// checkHasLeader returns nil if one of the servers is the leader or knows the leader. It also returns nil if no server
// answers.
func checkHasLeader(ctx context.Context, cluster remote.Cluster) (problem error) {
	for _, address := range cluster.Addresses() {
		self, err := cluster.Asker().Self(ctx, address)
		switch {
		case err != nil: // join.AwaitAnswer reports servers that do not answer
		case self.Leader != 0 || self.Serving:
			return nil
		case self.Zxid == "" && len(self.Members) > 0: // a stand-in for ZooKeeper lists members, but no zxid
			problem = errReplacing
		default:
			problem = errNoLeader
		}
	}
	return problem
}
