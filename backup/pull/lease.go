package pull

import (
	"context"
	"crypto/rand"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// lease carries an operator's right to copy the data to all servers, while this process runs. It is an invitation in an
// ephemeral znode, so it leaves nothing in the tree even if this process is killed.
type lease struct {
	token *replica.Token // nil if the cluster has refused to create an invitation for this user

	members  *memberList
	cancel   context.CancelFunc
	renewing sync.WaitGroup
	dials    atomic.Uint32
}

const (
	// leasePause is the pause before the next attempt to renew the permission.
	leasePause = time.Second
	// inviteTimeout leaves time for an election.
	inviteTimeout = 20 * time.Second
)

// startLease creates an invitation, and keeps renewing it.
func startLease(ctx context.Context, members *memberList) *lease {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &lease{cancel: cancel, members: members}
	var token replica.Token
	_, _ = rand.Read(token[:]) // never fails
	session, err := l.invite(ctx, token)
	if err != nil {
		return l
	}
	l.token = &token
	l.renewing.Go(func() {
		for {
			keepInvitation(ctx, session, token)
			remote.Close(session)
			if ctx.Err() != nil {
				return
			}
			for session, err = l.invite(ctx, token); err != nil; session, err = l.invite(ctx, token) {
				if !wait.For(leasePause, ctx.Done()) {
					return
				}
			}
		}
	})
	return l
}

// invite creates the invitation, which lasts as long as the session of the client that it returns.
func (l *lease) invite(ctx context.Context, token replica.Token) (*client.Client, error) {
	session, err := l.members.cluster.Connect(ctx, client.Options{Operator: true, Dialer: l.dial})
	if err != nil {
		return nil, err
	}
	// Create the invitation in this session. If it already exists, that counts as a failure, because the existing
	// invitation belongs to the previous session, and will disappear when that session ends.
	if err := createLeaseInvitation(ctx, session, token); err != nil {
		remote.Close(session)
		return nil, err
	}
	return session, nil
}

// createLeaseInvitation creates the invitation as an ephemeral znode. Unlike join.CreateToken, it reserves no server
// number, because no member uses it.
func createLeaseInvitation(ctx context.Context, session *client.Client, token replica.Token) error {
	ctx, cancel := context.WithTimeout(ctx, inviteTimeout)
	defer cancel()
	_, err := session.Create(ctx, token.InvitationPath(), nil, client.CreateOptions{
		Mode: client.ModeEphemeral,
		ACL:  append(client.ReadACL(), replica.SuperUserOnlyACL()),
	})
	return err
}

// keepInvitation creates the invitation again whenever it is deleted, because each request for a piece needs it. It
// returns when ctx or the session ends. It also returns if the session cannot create the invitation, as on a server
// where this user has no admin rights.
func keepInvitation(ctx context.Context, session *client.Client, token replica.Token) {
	for {
		var retry <-chan time.Time
		_, exists, changed, err := session.ExistsW(ctx, token.InvitationPath())
		if err != nil {
			retry = time.After(leasePause)
		} else if !exists {
			if err := createLeaseInvitation(ctx, session, token); err != nil {
				return
			}
		}
		select {
		case <-changed:
		case <-retry:
		case <-session.Done():
			return
		case <-ctx.Done():
			return
		}
	}
}

// dial rotates through the address that the user gave and the members' addresses, so that the invitation's session
// survives the failure of any one server. Creating the invitation needs a server that accepts this user as an operator,
// but any server can continue the session afterwards.
func (l *lease) dial(ctx context.Context, network, address string) (net.Conn, error) {
	others := slices.DeleteFunc(l.members.addresses(), func(a string) bool { return a == address })
	all := append([]string{address}, others...)
	next := all[(l.dials.Add(1)-1)%uint32(len(all))]
	if next == address {
		return l.members.dial(ctx, network, next)
	}
	if err := l.members.probe(ctx, next); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	return l.members.dial(ctx, network, next)
}

// end revokes the permission.
func (l *lease) end() {
	l.cancel()
	l.renewing.Wait()
}
