package pull

import (
	"bytes"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

var (
	// ErrUnsupported says that the servers do not have the request.
	ErrUnsupported = errors.New("the servers cannot send their data through the client port; they probably run ZooKeeper")
	// ErrRemoved says that no server within reach has a snapshot, or the records after a position. A later snapshot helps.
	ErrRemoved = errors.New("the servers no longer have the data that was being copied")
	// ErrOtherHistory says that the servers' records do not continue those that were read before.
	ErrOtherHistory = errors.New("the servers were rolled back, or are another cluster now")
	// ErrNoServer says that no server has answered for a while. The Reader remains usable.
	ErrNoServer = errors.New("no server with a leader answers")
	// ErrNeedsTLS says that the servers refuse a plain connection from this machine.
	ErrNeedsTLS = errors.New("the servers encrypt their data, and send it to another machine only with TLS: " +
		"add --ca and --cert, or run this on a server's machine. If only the servers encrypt, give 'backup create' " +
		"a server's --tls, --config or --zoocfg")

	errNoRight = errors.New("permission denied, because only operators and the logins in backup_users may copy the data: " +
		"log in as one of those or as the super user with --auth or --cert, or run this on a server's machine as root or as the server's user " +
		"and not through a tunnel. An address in operators suffices only if servers need no certificate or secret to join")
)

const (
	// patience is how long a call looks for a server.
	patience   = 30 * time.Second
	roundPause = 500 * time.Millisecond
)

// Options are the settings of a Reader.
type Options struct {
	Token string // the token for backups, if the user has given one
	// Lease lets a user who is an operator only at one server, as root is, turn to the others too. It writes to the cluster.
	Lease bool
}

// Reader reads from a cluster. Its methods are safe for concurrent use.
type Reader struct {
	members *memberList
	token   *replica.Token // nil for none
	lease   *lease         // nil unless the user's right holds only at some servers
	cluster []byte

	turn    chan struct{} // its holder owns the two fields below
	current *connection   // nil for none
	last    string        // the address of the latest connection
	closing sync.WaitGroup

	damaged sync.Map // has the snapshots that could not be read, as a serversSnapshot
}

// Open returns a Reader, if one of the servers lets this user copy the data.
func Open(ctx context.Context, cluster remote.Cluster, o Options) (*Reader, error) {
	r := &Reader{members: &memberList{cluster: cluster}, turn: make(chan struct{}, 1)}
	if o.Token != "" {
		token, err := replica.ParseToken(o.Token)
		if err != nil {
			return nil, err
		}
		r.token = &token
	}
	first, err := connect(ctx, r.members, "", r.token)
	if err != nil {
		return nil, err
	}
	r.current, r.last = first, *first.address.Load()
	r.members.learn(ctx, r.last)
	var res wire.CopyResponse
	err = r.do(ctx, patience, func(c *connection) (err error) {
		res, err = c.ask(ctx, wire.CopyRequest{Part: wire.CopyList}, nil)
		return err
	})
	if err != nil {
		r.Close()
		return nil, err
	}
	r.cluster = res.Cluster
	if res.ByAddress && o.Lease {
		r.lease = startLease(ctx, r.members)
		r.token = r.lease.token
	}
	return r, nil
}

// sibling returns a Reader with the same rights and a connection of its own, at first to the same server. It must be closed first.
func (r *Reader) sibling(ctx context.Context) *Reader {
	r.turn <- struct{}{}
	s := &Reader{members: r.members, token: r.token, cluster: r.cluster, turn: make(chan struct{}, 1), last: r.last}
	<-r.turn
	s.current, _ = connect(ctx, s.members, s.last, s.token) // after a failure, its first call looks for a server
	return s
}

// Close ends the Reader's sessions. No other call may be running.
func (r *Reader) Close() {
	if r.current != nil {
		r.current.close()
	}
	if r.lease != nil {
		r.lease.end()
	}
	r.closing.Wait()
}

// Reachable returns the addresses at which the cluster answers from here, with a leader.
func (r *Reader) Reachable(ctx context.Context) (addresses []string) {
	for _, self := range r.members.answering(ctx) {
		addresses = append(addresses, self.Address)
	}
	return addresses
}

// LacksFailover reports whether the Reader depends on its first server, because the other members refuse it, or cannot be
// reached from that server's own machine. It must be the first call after Open.
func (r *Reader) LacksFailover(ctx context.Context) bool {
	first := r.members.contact.Load()
	if first == nil || len(first.Ensemble()) < 2 {
		return false
	}
	lacks := r.lease != nil
	for _, other := range r.members.answering(ctx) {
		if other.Number == first.Number {
			continue
		}
		c, err := connect(ctx, r.members, other.Address, r.token)
		if err == nil {
			_, err = c.ask(ctx, wire.CopyRequest{Part: wire.CopyList}, nil)
			c.close()
		}
		if err == nil {
			return false
		}
		lacks = true
	}
	return lacks
}

// IsRefusal reports whether the servers do not let this client copy their data.
func IsRefusal(err error) bool {
	return errors.Is(err, ErrUnsupported) || errors.Is(err, errNoRight) || errors.Is(err, ErrNeedsTLS)
}

// isVerdict reports whether an error is a server's answer, which it would give again.
func isVerdict(err error) bool {
	return IsRefusal(err) || errors.Is(err, ErrOtherHistory) || errors.Is(err, ErrRemoved)
}

// do calls fn with one server after the other, until it succeeds; see round.do.
func (r *Reader) do(ctx context.Context, patience time.Duration, fn func(*connection) error) error {
	visits := newRound(r)
	defer visits.end()
	return visits.do(ctx, patience, fn)
}

// ask is connection.ask with a check of the cluster, because a load balancer may lead to another one.
func (r *Reader) ask(ctx context.Context, c *connection, q wire.CopyRequest, suffices func(*wire.CopyResponse) bool) (wire.CopyResponse, error) {
	res, err := c.ask(ctx, q, suffices)
	if err == nil && !bytes.Equal(res.Cluster, r.cluster) {
		err = ErrOtherHistory
	}
	return res, err
}
