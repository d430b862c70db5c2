// Package learner follows a live ZooKeeper ensemble as an observer. An observer has no vote, and need not be in the
// ensemble's configuration.
//
// A leader sends an observer a snapshot or the missing transactions, and then every committed transaction. The
// ensemble does not depend on the observer, unless a Fence is used.
package learner

import (
	"context"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// Receiver receives the ensemble's data.
type Receiver interface {
	zookeeper.Receiver
	// Begin is called before a complete copy follows. The Receiver must discard earlier data.
	Begin() error
	// Flush is called when everything that has arrived so far has been passed on, before the Learner waits for more.
	Flush() error
}

// Discard is a Receiver that ignores everything. Receivers that need only some methods embed it.
type Discard struct{ zookeeper.Discard }

// Begin implements Receiver.
func (Discard) Begin() error { return nil }

// Flush implements Receiver.
func (Discard) Flush() error { return nil }

// Learner follows an ensemble. Its fields are set before Follow.
type Learner struct {
	// Leaders are the addresses where the servers accept followers, with the first port in server.N. Only the leader
	// listens there.
	Leaders []string
	// Elections are the addresses for elections, with the second port in server.N: a list for each server, which may
	// have several. Only a Fence needs them.
	Elections [][]string
	Dialer    Dialer
	// User and Password are for ensembles whose servers log in to each other; otherwise User is "".
	User, Password string
	// Number is the server number of this Learner. No server of the ensemble may have it.
	Number int64
	// Timeout is how long the leader may be silent. ZooKeeper allows syncLimit ticks.
	Timeout time.Duration

	voter    *voter // set if this Learner is a voter of a Fence; nil for an observer
	proposed atomic.Int64
	joined   atomic.Pointer[string]
}

// Proposed returns the leader's newest transaction, committed or not, according to its last ping; 0 before the first
// ping. The difference between this and the copy's last transaction is the copy's lag.
func (l *Learner) Proposed() int64 { return l.proposed.Load() }

// Joined returns the address of the leader that this Learner follows, or "".
func (l *Learner) Joined() string {
	if a := l.joined.Load(); a != nil {
		return *a
	}
	return ""
}

// ErrNoLeader is returned if no server accepts followers.
var ErrNoLeader = errors.New("no leader found")

// Follow joins the leader and passes every transaction after the given zxid to the Receiver, until the connection fails
// or ctx ends. If that zxid is 0, Follow begins with a complete copy. The error is never nil.
func (l *Learner) Follow(ctx context.Context, last int64, to Receiver) error {
	var failed []error
	for _, address := range l.Leaders {
		conversation, err := l.join(ctx, address)
		if err != nil {
			if errors.Is(err, io.EOF) || errno.Is(err, syscall.ECONNRESET) {
				err = ErrHungUp
			}
			failed = append(failed, fmt.Errorf("%s: %w", address, err))
			continue
		}
		defer context.AfterFunc(ctx, func() { _ = conversation.Close() })()
		defer func() { _ = conversation.Close() }()
		l.joined.Store(&address)
		defer l.joined.Store(nil)
		f := follower{Learner: l, Conversation: conversation, to: to, pending: make(map[int64][]byte)}
		err = f.run(last)
		if ctx.Err() != nil {
			return ctx.Err()
		}
		return fmt.Errorf("leader at %s: %w", address, err)
	}
	return fmt.Errorf("%w: %w", ErrNoLeader, errors.Join(failed...))
}

// join introduces this server to the server at address, and waits for a reply that only a leader sends.
func (l *Learner) join(ctx context.Context, address string) (*Conversation, error) {
	conversation, err := l.Converse(ctx, address)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { _ = conversation.Close() })()
	role := zookeeper.ObserverInfo
	if l.voter != nil {
		role = zookeeper.FollowerInfo
	}
	if err = conversation.send(packet{Kind: role, Data: zookeeper.LearnerInfo(l.Number)}); err == nil {
		err = conversation.expectLeader()
	}
	if err != nil {
		_ = conversation.Close()
		return nil, err
	}
	return conversation, nil
}

// ErrHungUp is returned if a server closes the connection without a reply.
var ErrHungUp = errors.New("the server closed the connection; it may require TLS (sslQuorum, see --quorum-ca) " +
	"or a login (quorum.auth.enableSasl, see --quorum-auth)")

// expectLeader waits for the leader's epoch. This can take a while after an election.
func (c *Conversation) expectLeader() error {
	p, err := c.expect(zookeeper.LeaderInfo)
	if err != nil {
		return err
	}
	version := wire.NewReader(p.Data)
	if v := version.Int(); v != zookeeper.ProtocolVersion {
		return fmt.Errorf("the server uses version 0x%x of ZooKeeper's protocol between servers, "+
			"but zabkeeper only supports 0x%x", v, zookeeper.ProtocolVersion)
	}
	c.epoch = p.Zxid >> 32
	return nil
}

// ErrStartAgain is returned if the copy has a transaction that the ensemble has lost. A new copy is needed.
var ErrStartAgain = errors.New("the ensemble does not have the last transaction of the copy, so a new copy is needed")

// follower is one connection to a leader.
type follower struct {
	*Learner
	*Conversation
	to      Receiver
	pending map[int64][]byte // proposed, but not committed
	joined  bool             // the leader has sent NewLeader, and expects acknowledgements from now on
}

func (f *follower) run(last int64) error {
	if err := f.synchronize(last); err != nil {
		return err
	}
	for {
		if !f.HasMore() {
			if err := f.to.Flush(); err != nil {
				return err
			}
		}
		p, err := f.Receive()
		if err != nil {
			return err
		}
		if err := f.handle(p); err != nil {
			return err
		}
	}
}

// synchronize sends the last transaction of the copy to the leader, and reads the snapshot if the leader sends one.
func (f *follower) synchronize(last int64) error {
	accepted := int32(last >> 32)
	if int64(accepted) == f.epoch {
		accepted = -1 // this server has already accepted the leader's epoch
	}
	if err := f.send(packet{Kind: zookeeper.AckEpoch, Zxid: last, Data: wire.AppendInt(nil, accepted)}); err != nil {
		return err
	}
	p, err := f.Receive()
	switch {
	case err != nil:
		return err
	case p.Kind == zookeeper.Truncate && last>>32 == f.epoch:
		// The copy is ahead of the leader within the leader's own epoch, so nothing was lost. That happens because the
		// leader sends a commit shortly before it records the transaction as committed. It will send those transactions
		// again.
		return nil
	case p.Kind == zookeeper.Truncate:
		return ErrStartAgain
	case p.Kind == zookeeper.Diff && last != 0:
		return nil
	case p.Kind != zookeeper.Diff && p.Kind != zookeeper.Snapshot:
		return zookeeper.ErrPacket
	}
	if err := f.to.Begin(); err != nil {
		return err
	}
	if p.Kind == zookeeper.Diff {
		return f.to.Copied(0) // all transactions follow, beginning with the first
	}
	if err := f.ReceiveTree(f.to, io.Discard); err != nil {
		return err
	}
	return f.to.Copied(p.Zxid)
}

func (f *follower) handle(p packet) error {
	switch p.Kind {
	case zookeeper.Ping:
		f.proposed.Store(p.Zxid)
		return f.send(packet{Kind: zookeeper.Ping, Zxid: p.Zxid, Data: []byte{}})
	case zookeeper.NewLeader:
		f.joined = true
		return f.send(packet{Kind: zookeeper.Acknowledge, Zxid: p.Zxid})
	case zookeeper.UpToDate:
		err := f.send(packet{Kind: zookeeper.Acknowledge, Zxid: f.epoch << 32})
		if f.voter != nil {
			f.voter.upToDate(f.Conversation)
		}
		return err
	case zookeeper.Proposal:
		f.pending[p.Zxid] = p.Data
		// A voter must acknowledge proposals even before it is up to date. Otherwise the leader closes the connection.
		if f.voter != nil && f.joined {
			return f.send(packet{Kind: zookeeper.Acknowledge, Zxid: p.Zxid})
		}
	case zookeeper.Commit, zookeeper.CommitAndActivate:
		data, ok := f.pending[p.Zxid]
		if !ok {
			return zookeeper.ErrPacket
		}
		delete(f.pending, p.Zxid)
		return f.to.Transaction(p.Zxid, zookeeper.Outcome(data))
	case zookeeper.Inform:
		return f.to.Transaction(p.Zxid, zookeeper.Outcome(p.Data))
	case zookeeper.InformAndActivate: // a change of the members; it begins with the suggested leader's number
		if len(p.Data) < 8 {
			return zookeeper.ErrPacket
		}
		return f.to.Transaction(p.Zxid, zookeeper.Outcome(p.Data[8:]))
	default: // replies to requests that this package does not send
	}
	return nil
}
