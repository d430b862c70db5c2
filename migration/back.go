package migration

import (
	"context"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/wire"
)

// HandOver migrates a cluster back to ZooKeeper: it moves the cluster's clients to the ZooKeeper servers that follow
// the cluster. It is not a leadership transfer.
type HandOver struct {
	From *Copier // connected to the cluster
	To   *learner.Leader
	// DialTLS connects to those ZooKeeper servers that have only a secure port. It may be nil if there are none.
	DialTLS client.Dialer
	// Log prints messages for people.
	Log func(format string, args ...any)
}

// handOverTime is how long the ZooKeeper servers may need to confirm the cluster's last transactions.
const handOverTime = 10 * time.Second

// noticeInterval is the time between messages about a slow ZooKeeper server.
const noticeInterval = 30 * time.Second

// announcedBase is a lower bound for the server numbers that announcement() gives to the ZooKeeper servers.
const announcedBase = 200

// announce adds the ZooKeeper servers to the cluster's configuration, because clients that use Curator take
// their list of servers from there. They are added as observers, so the cluster does not wait for them.
func (b *HandOver) announce(ctx context.Context) error {
	cluster, err := b.From.dial(ctx)
	if err != nil {
		return err
	}
	defer func() { _ = cluster.Close(ctx) }() // its session owns nothing
	members, err := ensembleMembers(ctx, cluster)
	if err != nil {
		return err
	}
	change := client.Reconfig{IfConfig: client.AnyConfig, Joining: announcement(members, b.To.Ensemble)}
	if len(change.Joining) > 0 {
		_, _, err = cluster.Reconfig(ctx, change)
	}
	return err
}

// announcement returns the configuration lines that add the ZooKeeper servers, with their client addresses, to the
// cluster's members.
func announcement(members, ensemble []wire.EnsembleServer) (lines []string) {
	// The new numbers are above those of all members.
	highest, hasAddress := uint32(announcedBase), make(map[string]bool)
	for _, m := range members {
		highest, hasAddress[m.ClientAddress()] = max(highest, m.Number), true
	}
	for i, s := range ensemble {
		if s.ClientPort == 0 || hasAddress[s.ClientAddress()] {
			continue // Curator adopts no secure port, or an earlier run has added it
		}
		host, _, _ := net.SplitHostPort(s.ClientAddress()) // the line may only have a port
		observer := wire.EnsembleServer{
			Number:       highest + uint32(i) + 1,
			Observer:     true,
			Host:         "127.0.0.1",
			QuorumPort:   uint16(2*i + 1),
			ElectionPort: uint16(2*i + 2),
			ClientHost:   host,
			ClientPort:   s.ClientPort,
		}
		lines = append(lines, observer.Line())
	}
	return lines
}

// Run waits until every ZooKeeper server has a copy, and makes the cluster stop serving clients. When the ZooKeeper
// servers have the last transaction, it releases them. If anything fails before that, the cluster serves clients
// again. The cluster stores how far the hand-over has got, so Run can be repeated after a crash.
func (b *HandOver) Run(ctx context.Context) error {
	status, err := b.From.Status()
	// An earlier run was killed after it had turned the clients away. Serve them again for now, because the ZooKeeper
	// servers may need minutes to get new copies.
	if err == nil && status.Phase == wire.MirrorHandedOver {
		err = b.resumeServing()
	}
	if err == nil && status.Phase != wire.MirrorGone {
		if status, err = b.handOver(ctx); err != nil {
			return errors.Join(err, b.resumeServing())
		}
	}
	if err != nil {
		return err
	}
	for _, s := range b.To.Ensemble {
		if s.ClientPort != 0 { // the cluster passes clients on without TLS
			b.From.Forward = append(b.From.Forward, s.ClientAddress())
		}
	}
	if err := b.From.forward(); err != nil {
		b.Log("the cluster cannot pass clients on to the ensemble: %v", err)
	}
	b.To.Release(status.Zxid)
	return nil
}

func (b *HandOver) handOver(ctx context.Context) (last wire.MirrorResponse, err error) {
	if err := b.awaitUpToDate(ctx); err != nil {
		return last, err
	}
	if err := b.announce(ctx); err != nil {
		b.Log("clients that use Curator will not find the ensemble, because its servers could not be announced: %v", err)
	}
	b.Log("telling clients about the ZooKeeper servers; they have %v to notice", learner.ReadingTime)
	wait.For(learner.ReadingTime, ctx.Done())
	if err := b.awaitUpToDate(ctx); err != nil {
		return last, err
	}
	b.Log("all ZooKeeper servers are up to date; turning clients away now")
	if last, err = b.From.do(&wire.MirrorRequest{Step: wire.MirrorHandOver}); err != nil {
		return last, err
	}
	ctx, cancel := context.WithTimeout(ctx, handOverTime)
	defer cancel()
	if err := b.await(ctx, last.Zxid); err != nil {
		return last, err
	}
	// After this step, the cluster can never serve clients again, so it is safe for the ensemble to serve them.
	return b.From.do(&wire.MirrorRequest{Step: wire.MirrorHandOver, Zxid: last.Zxid})
}

// awaitUpToDate waits until all ZooKeeper servers have copies, and apply new transactions within a second.
func (b *HandOver) awaitUpToDate(ctx context.Context) error {
	for {
		began, last := time.Now(), b.To.Last()
		// The status request causes a transaction, which the ZooKeeper servers can then confirm.
		if _, err := b.From.Status(); err != nil {
			return err
		}
		if err := b.await(ctx, last); err != nil || time.Since(began) < time.Second {
			return err
		}
	}
}

// await waits until all ZooKeeper servers have applied everything up to zxid.
func (b *HandOver) await(ctx context.Context, zxid int64) error {
	notice := time.NewTicker(noticeInterval)
	defer notice.Stop()
	for {
		missing := b.To.Missing(zxid)
		if len(missing) == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("ZooKeeper server %d does not have transaction 0x%x: %w",
				missing[0].Number, zxid, context.Cause(ctx))
		case <-notice.C:
			b.Log("waiting until ZooKeeper server %d is up to date", missing[0].Number)
		case <-time.After(time.Millisecond):
		}
	}
}

func (b *HandOver) resumeServing() error {
	status, err := b.From.Status()
	if err != nil || status.Phase != wire.MirrorHandedOver {
		return err
	}
	if _, err := b.From.do(&wire.MirrorRequest{Step: wire.MirrorFinish, Zxid: status.Zxid}); err != nil {
		return err
	}
	b.Log("the cluster serves clients again")
	return nil
}

// flushTimeout is how long the new ensemble may need for FlushCaches.
const flushTimeout = 2 * time.Minute

// AwaitEnsemble waits, after Run, until the ZooKeeper servers serve clients safely.
func (b *HandOver) AwaitEnsemble(ctx context.Context) error {
	if err := b.awaitServing(ctx); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, flushTimeout)
	defer cancel()
	var servers []string
	for _, s := range b.To.Ensemble {
		servers = append(servers, memberlist.Address(&s, false))
	}
	if err := FlushCaches(ctx, b.dial, servers); err != nil {
		return fmt.Errorf("the ensemble has taken over, but can lose data until you restart its servers, one at a time: %w", err)
	}
	return nil
}

// dial connects to one of the ZooKeeper servers, with TLS if it has no plain port.
func (b *HandOver) dial(ctx context.Context, network, address string) (net.Conn, error) {
	for _, s := range b.To.Ensemble {
		if memberlist.IsTLSOnly(&s) && memberlist.SecureAddress(&s) == address && b.DialTLS != nil {
			return b.DialTLS(ctx, network, address)
		}
	}
	return client.DefaultDialer(ctx, network, address)
}

// electionTimeout is how long the ZooKeeper servers may need to elect a leader.
const electionTimeout = time.Minute

// awaitServing waits until every ZooKeeper server serves clients.
func (b *HandOver) awaitServing(ctx context.Context) error {
	began := time.Now()
	ctx, cancel := context.WithTimeout(ctx, electionTimeout)
	defer cancel()
	for i, s := range b.To.Ensemble {
		for {
			answer, err := client.Ask(ctx, b.dial, memberlist.Address(&s, false), "srvr")
			if r := remote.ParseSrvr(answer).Role; r != "" && (r == role.Observer) == s.Observer {
				break
			}
			if ctx.Err() != nil {
				return fmt.Errorf("ZooKeeper server %d does not serve clients after %v; look at its log: %w",
					s.Number, electionTimeout, errors.Join(err, ctx.Err()))
			}
			time.Sleep(10 * time.Millisecond)
		}
		if i == 0 {
			b.Log("the ensemble serves clients after %v", time.Since(began).Round(time.Millisecond))
		}
	}
	return nil
}
