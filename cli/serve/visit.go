package serve

import (
	"context"
	"crypto/rand"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// visit is the permission of a server to follow a cluster while this process runs. It belongs to a session, so it
// leaves nothing in the tree, even if this process is killed.
type visit struct {
	token  string // empty if the cluster does not allow visits to this user
	denied error  // why there is no token
	cancel context.CancelFunc
	ended  chan struct{}
}

// visitPause is the pause before the next attempt to renew the permission after its session has expired.
const visitPause = time.Second

// startVisit invites a server, unless the user gave it a token. If the cluster refuses that, the server may still join
// in another way: earlier versions do not know visits.
func (f Flags) startVisit(ctx context.Context, to *cluster.Cluster) (*visit, error) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	v := &visit{cancel: cancel, ended: make(chan struct{})}
	given, err := f.givenToken()
	if err != nil || given != "" {
		v.token = given
		close(v.ended)
		return v, err
	}
	var token replica.Token
	_, _ = rand.Read(token[:]) // never fails
	k, err := admit(ctx, to, token)
	if err != nil {
		if v.denied = err; errors.Is(err, client.ErrNoAuth) {
			v.denied = cluster.NotOperator(err)
		}
		close(v.ended)
		return v, nil //nolint:nilerr // see above
	}
	v.token = token.String()
	go func() {
		defer close(v.ended)
		for {
			select {
			case <-k.Done():
			case <-ctx.Done():
				cluster.Close(k)
				return
			}
			for k, err = admit(ctx, to, token); err != nil; k, err = admit(ctx, to, token) {
				select {
				case <-time.After(visitPause):
				case <-ctx.Done():
					return
				}
			}
		}
	}()
	return v, nil
}

// admit creates the invitation, which lasts as long as the session of the client that it returns.
func admit(ctx context.Context, to *cluster.Cluster, token replica.Token) (*client.Client, error) {
	k, err := dialToInvite(ctx, to)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, inviteTime)
	defer cancel()
	// No number is reserved, because a visitor takes none of the members'.
	_, err = k.Create(ctx, token.Invitation(), nil, client.CreateOptions{Mode: client.ModeEphemeral, ACL: append(client.ReadACL(), replica.ServersOnly())})
	if err != nil { // also if an earlier session still has it: it would end with that one
		cluster.Close(k)
		return nil, err
	}
	return k, nil
}

// end takes the permission back.
func (v *visit) end() {
	v.cancel()
	<-v.ended
}
