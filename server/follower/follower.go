package follower

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/server/internal/datadirs"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/internal/join"
)

// Request says which cluster to follow, and with which keys.
type Request struct {
	Cluster remote.Cluster
	Data    string    // a new directory for the copy
	Errors  io.Writer // for warnings, and the errors that the follower's node logs
	Host    string    // this machine's address for the cluster; "" for the one that reaches it

	TLS       encryption.Flag
	ServerTLS *config.ServerTLS // replaces TLS for the servers' ports; may be nil
	Login     *peerlogin.Login  // may be nil

	// OnAdmitted is called when a leader has admitted the follower, which then copies the data. It may be nil.
	OnAdmitted func()
}

// Follower is a running copy of a cluster.
type Follower struct {
	*node.Node
	dir     string
	members *pull.Members
	lease   *pull.Lease // nil if the user has given a token
	contact *join.Seed
}

// Start starts a Follower, and waits until it has every write that was acknowledged before the call.
func Start(ctx context.Context, r Request) (_ *Follower, err error) {
	f := &Follower{dir: r.Data, members: pull.NewMembers(r.Cluster)}
	if f.contact, err = join.FindSeed(ctx, r.Cluster, nil); err != nil {
		return nil, err
	}
	f.members.Learn(ctx, f.contact.Self.Address)
	if os.Getenv(join.TokenVariable) == "" {
		f.lease = pull.StartLease(ctx, f.members) // a refusal is no error, because a leader may admit it in another way
	}
	o, err := r.nodeOptions(ctx, f.contact, f.lease)
	if err == nil {
		f.Node, err = openFollowerNode(*o, f.contact)
	}
	if err != nil {
		f.endLease()
		return nil, err
	}
	if err = f.newAdmissionWaiter(ctx, o, r.Errors).await(ctx); err == nil {
		if r.OnAdmitted != nil {
			r.OnAdmitted()
		}
		err = f.awaitAcknowledgedWrites(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f, nil
}

// openFollowerNode takes a copy of the options, because others take a DialPeer to mean that the servers use TLS.
func openFollowerNode(o node.Options, contact *join.Seed) (*node.Node, error) {
	if err := datadirs.EnsureParent(o.DataDir); err != nil {
		return nil, err
	}
	o.DialPeer = dialerAvoidingSourceCluster(contact.Self, o.DialPeer)
	return node.Open(o)
}

func (f *Follower) newAdmissionWaiter(ctx context.Context, o *node.Options, warnings io.Writer) admissionWaiter {
	whenLate := func() error {
		if err := f.contact.CheckNoOtherClusterSeen(); err != nil {
			return err
		}
		return encryption.CheckPeersAgreeOnTLS(ctx, o)
	}
	var uninvited error
	if f.lease != nil {
		uninvited = f.lease.Denied
	}
	return admissionWaiter{
		granted:   f.AdmittedByLeader,
		whenSlow:  func() error { return checkPeerPortsReachable(ctx, f.contact.Cluster, o) },
		whenLate:  whenLate,
		why:       func() string { return queryOwnStatus(ctx, f.DialInternal).Why },
		refusal:   func() refusal.Code { return refusal.Code(queryOwnStatus(ctx, f.DialInternal).Refusal) },
		warn:      func(text string) { _, _ = fmt.Fprintln(warnings, "warning:", wording.PrintableLine(text)) },
		address:   o.OwnMember().ElectionAddress,
		uninvited: uninvited,
		hasToken:  f.lease == nil,
	}
}

// Close stops the follower, and ends its permission to follow.
func (f *Follower) Close() error {
	defer f.endLease()
	return f.Node.Close()
}

func (f *Follower) endLease() {
	if f.lease != nil {
		f.lease.End()
	}
}

// catchUpTimeout limits how long a follower may take to get the cluster's data.
const catchUpTimeout = 30 * time.Minute

// awaitAcknowledgedWrites waits until the follower has every write that was acknowledged before the call.
func (f *Follower) awaitAcknowledgedWrites(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, catchUpTimeout)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	go func() { stop(f.awaitExitOrFullDisk(ctx)) }()
	session, err := remote.DialSelf(ctx, f.Node.DialInternal, client.Options{ReadOnly: true})
	if err != nil {
		return fmt.Errorf("the follower does not get the cluster's data: %w", errors.Join(err, context.Cause(ctx)))
	}
	defer remote.Close(session)
	for {
		err := session.Sync(ctx, "/")
		if err != nil && errors.Is(context.Cause(ctx), errFollowerLacksSpace) {
			return errFollowerLacksSpace
		}
		// A lost connection means that the follower has only lost its leader for a moment, so the loop tries again.
		if !errors.Is(err, client.ErrConnectionLoss) || ctx.Err() != nil {
			return err
		}
	}
}
