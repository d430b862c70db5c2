package server

import (
	"context"
	"crypto/rand"
	"errors"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// lease is the permission of a server to follow a cluster while this process runs. It belongs to a session, so it
// leaves nothing in the tree, even if this process is killed.
type lease struct {
	token    string // empty if the cluster does not allow leases to this user
	denied   error  // why there is no token
	cancel   context.CancelFunc
	renewing sync.WaitGroup
}

// leasePause is the pause before the next attempt to renew the permission after its session has expired.
const leasePause = time.Second

// startLease invites a server, unless the user gave it a token. If the cluster refuses that, the server may still join
// in another way: earlier versions do not know leases.
func (f Flags) startLease(ctx context.Context, to remote.Cluster) (*lease, error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	l := &lease{cancel: cancel}
	given, err := f.givenToken()
	if err != nil || given != "" {
		l.token = given
		return l, err
	}
	var token replica.Token
	_, _ = rand.Read(token[:]) // never fails
	k, err := admit(ctx, to, token)
	if err != nil {
		if l.denied = err; errors.Is(err, client.ErrNoAuth) {
			l.denied = remote.NotOperator(err)
		}
		return l, nil //nolint:nilerr // see above
	}
	l.token = token.String()
	l.renewing.Go(func() {
		for {
			select {
			case <-k.Done():
			case <-ctx.Done():
				remote.Close(k)
				return
			}
			for k, err = admit(ctx, to, token); err != nil; k, err = admit(ctx, to, token) {
				if !wait.For(leasePause, ctx.Done()) {
					return
				}
			}
		}
	})
	return l, nil
}

// admit creates the invitation, which lasts as long as the session of the client that it returns.
func admit(ctx context.Context, to remote.Cluster, token replica.Token) (*client.Client, error) {
	k, err := to.Connect(ctx, client.Options{Operator: true})
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, inviteTime)
	defer cancel()
	// No number is reserved, because such a server takes none of the members'.
	_, err = k.Create(ctx, token.Invitation(), nil, client.CreateOptions{Mode: client.ModeEphemeral, ACL: append(client.ReadACL(), replica.ServersOnly())})
	if err != nil { // also if an earlier session still has it: it would end with that one
		remote.Close(k)
		return nil, err
	}
	return k, nil
}

// end takes the permission back.
func (l *lease) end() {
	l.cancel()
	l.renewing.Wait()
}
