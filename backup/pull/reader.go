package pull

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

var (
	// ErrUnsupported says that the servers do not have the request.
	ErrUnsupported = errors.New("the servers cannot send their data through the client port: they run ZooKeeper, or zabkeeper 0.17.0 or earlier")
	// ErrRemoved says that no server within reach has a snapshot, or the records after a position. A later snapshot helps.
	ErrRemoved = errors.New("the servers no longer have the data that was being copied")
	// ErrOtherHistory says that the servers' records do not continue those that were read before.
	ErrOtherHistory = errors.New("the servers were rolled back, or are another cluster now")
	// ErrNoServer says that no server has answered for a while. The Reader remains usable.
	ErrNoServer = errors.New("no server with a leader answers")

	errNoRight = errors.New("permission denied, because only operators and the logins in backup_users may copy the data: " +
		"log in as one of those or as the super user with --auth or --cert, or run this on a server's machine as root or as the server's user " +
		"and not through a tunnel. An address in operators suffices only if servers need no certificate or secret to join")
	errNeedsTLS = errors.New("the servers encrypt their data, and send it to another machine only with TLS: " +
		"add --ca and --cert, or run this on a server's machine")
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
	members *Members
	token   *replica.Token // nil for none
	lease   *Lease         // nil unless the user's right holds only at some servers
	cluster []byte

	turn    chan struct{} // its holder owns the two fields below
	current *connection   // nil for none
	last    string        // the address of the latest connection
	closing sync.WaitGroup

	damaged sync.Map // has the snapshots that could not be read, as a wire.SnapshotEntry without a time
}

// Open returns a Reader, if one of the servers lets this user copy the data.
func Open(ctx context.Context, cluster remote.Cluster, o Options) (*Reader, error) {
	r := &Reader{members: NewMembers(cluster), turn: make(chan struct{}, 1)}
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
	r.members.Learn(ctx, r.last)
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
		r.lease = StartLease(ctx, r.members)
		r.token = r.lease.Token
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
		r.lease.End()
	}
	r.closing.Wait()
}

// Members returns the addresses that the Reader knows.
func (r *Reader) Members() *Members { return r.members }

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
	return errors.Is(err, ErrUnsupported) || errors.Is(err, errNoRight) || errors.Is(err, errNeedsTLS)
}

// isVerdict reports whether an error is a server's answer, which it would give again.
func isVerdict(err error) bool {
	return IsRefusal(err) || errors.Is(err, ErrOtherHistory) || errors.Is(err, ErrRemoved)
}

// do calls fn with one server after the other, until it succeeds. It gives up once all have been tried, if one has given a
// verdict. Otherwise it looks for a server for the given time.
func (r *Reader) do(ctx context.Context, patience time.Duration, fn func(*connection) error) error {
	var verdict, failure error
	var giveUpAt time.Time
	tried := map[string]bool{}
	for ctx.Err() == nil {
		c, err := r.server(ctx, tried)
		if c != nil {
			if err = fn(c); err == nil {
				return nil
			}
			if ctx.Err() == nil {
				r.leave(c)
			}
		}
		if giveUpAt.IsZero() {
			giveUpAt = time.Now().Add(patience)
		}
		switch {
		case isVerdict(err) && (verdict == nil || !IsRefusal(err)):
			verdict = err
		case err != nil:
			failure = err
		case verdict != nil:
			return verdict
		case time.Now().After(giveUpAt):
			return fmt.Errorf("%w: %s", ErrNoServer, remote.Reason(failure))
		default:
			clear(tried)
			wait.For(roundPause, ctx.Done())
		}
	}
	return ctx.Err()
}

// server returns the current connection, or makes one to the next address that has not been tried. It marks that address. It
// returns neither a connection nor an error if all have been tried.
func (r *Reader) server(ctx context.Context, tried map[string]bool) (*connection, error) {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	if r.current != nil {
		if r.current.alive.Err() == nil { // otherwise it was lost earlier, and its server may be back
			tried[r.last] = true
		}
		return r.current, nil
	}
	all := r.members.Addresses()
	next := slices.Index(all, r.last) + 1
	all = slices.DeleteFunc(slices.Concat(all[next:], all[:next]), func(address string) bool { return tried[address] })
	if len(all) == 0 {
		return nil, nil
	}
	r.last, tried[all[0]] = all[0], true
	if err := r.members.probe(ctx, r.last); err != nil {
		return nil, err
	}
	c, err := connect(ctx, r.members, r.last, r.token)
	if err != nil {
		return nil, err
	}
	r.current = c
	return c, nil
}

// leave closes a connection in the background, because its server may be frozen.
func (r *Reader) leave(c *connection) {
	r.turn <- struct{}{}
	defer func() { <-r.turn }()
	if r.current == c {
		r.current = nil
		r.closing.Go(c.close)
	}
}

// ask is connection.ask with a check of the cluster, because a load balancer may lead to another one.
func (r *Reader) ask(ctx context.Context, c *connection, q wire.CopyRequest, suffices func(*wire.CopyResponse) bool) (wire.CopyResponse, error) {
	res, err := c.ask(ctx, q, suffices)
	if err == nil && !bytes.Equal(res.Cluster, r.cluster) {
		err = ErrOtherHistory
	}
	return res, err
}
