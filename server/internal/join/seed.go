package join

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/node/peer"
)

// Seed is a server that has answered at an address that the user has named. From this machine,
// the members' addresses may lead to a different cluster, so only the contact says which one is meant.
type Seed struct {
	Cluster remote.Cluster
	Self    *remote.Self // its reply

	metOther atomic.Bool // another cluster has answered at a member's address
}

// ErrNoAnswer means that no server of a cluster has answered in a way that lets this one join.
var ErrNoAnswer = errors.New("no server answers")

// ErrOnlyClientPort means that a cluster serves this machine as a client, but cannot be followed
// from here.
var ErrOnlyClientPort = errors.New("only the client port can be reached from here, as with a tunnel or a published port")

// FindSeed returns the first server of a cluster that this machine can follow. If the caller has tried
// TLS in vain, handshakeErr says why, which explains a port that stays silent.
func FindSeed(ctx context.Context, cluster remote.Cluster, handshakeErr error) (*Seed, error) {
	return findSeed(ctx, cluster, handshakeErr, checkFollowable)
}

// AwaitAnswer is FindSeed for a command that needs only the client port.
func AwaitAnswer(ctx context.Context, cluster remote.Cluster, handshakeErr error) error {
	_, err := findSeed(ctx, cluster, handshakeErr, func(context.Context, *remote.Self) error { return nil })
	return err
}

func findSeed(ctx context.Context, cluster remote.Cluster, handshakeErr error, check func(context.Context, *remote.Self) error) (*Seed, error) {
	self, err := findServer(ctx, cluster, check)
	switch {
	case err == nil:
		return &Seed{Cluster: cluster, Self: self}, nil
	case errors.Is(err, ErrOnlyClientPort): // a server has answered
		return nil, err
	case remote.Mute(err) && handshakeErr != nil: // the port waits for TLS
		err = handshakeErr
	case remote.Mute(err):
		err = fmt.Errorf("%w; if clients need TLS there, set $ZABKEEPER_CA and $ZABKEEPER_CERT", err)
	case errors.Is(err, client.ErrNotZabkeeper):
		err = fmt.Errorf("%w; if that is a ZooKeeper, complete the move to zabkeeper first", err)
	}
	return nil, fmt.Errorf("%w at %s: %w", ErrNoAnswer, strings.Join(cluster.Addresses(), ","), err)
}

// clusterStartTimeout is how long a cluster may need to start, if it was started just before the command that joins it.
const clusterStartTimeout = 3 * time.Second

// findServer returns the status of the first server that passes a check.
func findServer(ctx context.Context, cluster remote.Cluster, check func(context.Context, *remote.Self) error) (*remote.Self, error) {
	for began := time.Now(); ; time.Sleep(invitePause) {
		var problems []error
		for _, address := range cluster.Addresses() {
			contact, err := cluster.Asker().Self(ctx, address)
			if err == nil {
				err = check(ctx, contact)
			}
			if err == nil {
				return contact, nil
			}
			problems = append(problems, err)
		}
		if time.Since(began) > clusterStartTimeout || ctx.Err() != nil {
			return nil, errors.Join(problems...)
		}
	}
}

// checkFollowable returns an error if the contacted server has no ports for other servers. It also returns one if that
// server was started without a node table, and this program runs on another machine or outside that server's container.
func checkFollowable(ctx context.Context, contact *remote.Self) error {
	servers := contact.Ensemble()
	switch {
	case len(servers) == 0:
		return fmt.Errorf("%s has no ports for other servers; start it with a node table", contact.Address)
	case len(contact.Members) > 0:
		return nil
	}
	conn, err := resolver.DialWithin(ctx, remote.AskTime, servers[0].ElectionAddress())
	if err != nil {
		return fmt.Errorf("%w: %s was started without a node table, so that only programs on its machine can follow it: "+
			"run this command there or in its container, or start the server with a node table", ErrOnlyClientPort, contact.Address)
	}
	return conn.Close()
}

// CanUseDataDir reports whether a data directory is unused, or has the data of the contact's cluster.
func (c *Seed) CanUseDataDir(data string) bool {
	_, err := serverIDOfDataDir(data, c.Self)
	return err == nil
}

// CheckHello refuses the servers of other clusters.
func (c *Seed) CheckHello(h *peer.Hello) error {
	if h.Cluster == [16]byte{} {
		return nil
	}
	err := c.CheckCluster(fmt.Sprintf("%x", h.Cluster))
	if err != nil && h.Dialled {
		c.metOther.Store(true)
	}
	return err
}

// CheckNoOtherClusterSeen returns an error if another cluster has answered at a member's address.
func (c *Seed) CheckNoOtherClusterSeen() error {
	if !c.metOther.Load() {
		return nil
	}
	return c.otherClusterError()
}

// CheckCluster returns an error if a cluster's ID is known to differ from the contact's.
func (c *Seed) CheckCluster(id string) error {
	if c.Self.Cluster == "" || id == "" || id == c.Self.Cluster {
		return nil
	}
	return c.otherClusterError()
}

func (c *Seed) otherClusterError() error {
	return fmt.Errorf("from here, the addresses that %s has for its members lead to another cluster; "+
		"run this where they are valid, such as on a server's machine or in its container", c.Self.Address)
}
