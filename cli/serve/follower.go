package serve

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/cli/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/node"
)

// Follower is a server in this process that follows a cluster without a vote. It serves no clients.
type Follower struct {
	*node.Node
	visit   *visit
	options *node.Options
}

// Follow starts a follower, and waits until it has everything that was acknowledged before the call.
func (f Flags) Follow(ctx context.Context, env *cluster.Environment, from *cluster.Cluster, data string) (*Follower, error) {
	f.Join, f.data, f.helper = strings.Join(from.Servers, ","), data, true
	for began := time.Now(); !hasLeader(ctx, from.Servers); time.Sleep(invitePause) {
		if time.Since(began) > searchTime || ctx.Err() != nil { // not only an election
			return nil, errors.New("the cluster has no leader; see 'zabkeeper status'")
		}
	}
	v, err := f.startVisit(ctx, from)
	if err != nil {
		return nil, err
	}
	if v.denied != nil { // the cluster may admit the follower without an invitation
		hint := time.AfterFunc(searchTime, func() {
			env.SayTime("still waiting for the cluster's data; this command could not invite its follower: %v", v.denied)
		})
		defer hint.Stop()
	}
	f.token, f.id = v.token, newHelperNumber()
	n, o, err := f.openFollower(ctx, env)
	if err != nil {
		v.end()
		return nil, err
	}
	opened := &Follower{n, v, o}
	if err = opened.awaitLeader(ctx); err == nil {
		err = opened.AwaitEverything(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, opened.Close())
	}
	return opened, nil
}

// Close stops the follower, and ends its permission to follow.
func (f *Follower) Close() error {
	defer f.visit.end()
	return f.Node.Close()
}

func (f Flags) openFollower(ctx context.Context, env *cluster.Environment) (*node.Node, *node.Options, error) {
	c, t, _, err := settings(ctx, f)
	if err != nil {
		return nil, nil, err
	}
	if f.serverTLS != nil {
		c.ServerTLS = *f.serverTLS
	}
	log := zerolog.New(zerolog.ConsoleWriter{Out: env.Stderr, NoColor: true}).Level(zerolog.ErrorLevel)
	t.Row(c.ID).ClientPort = 0 // the others must not send clients here
	o := nodeOptions(c, t, log)
	o.Helper = true
	if err := f.asJoining(&o); err != nil {
		return nil, nil, err
	}
	if err := (&encryption{c: c, log: log}).apply(&o, t); err != nil {
		return nil, nil, err
	}
	n, err := node.Open(o)
	return n, &o, err
}

// thisProcess stands for the address of a server whose dialer needs none.
const thisProcess = "127.0.0.1:1"

// followTime bounds how long a server may take to get what the cluster has.
const followTime = 30 * time.Minute

// AwaitEverything waits until the follower has what was acknowledged before the call.
func (f *Follower) AwaitEverything(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, followTime)
	defer cancel()
	ctx, stop := context.WithCancelCause(ctx)
	go func() {
		select {
		case <-f.Done():
			stop(errors.New("the follower ended"))
		case <-ctx.Done():
		}
	}()
	k, err := client.Dial(ctx, client.Options{Servers: []string{thisProcess}, Dialer: f.DialInternal, ReadOnly: true,
		OnState: func(client.StateChange) {}})
	if err != nil {
		return fmt.Errorf("the follower does not get the cluster's data: %w", errors.Join(err, context.Cause(ctx)))
	}
	defer cluster.Close(k)
	for {
		err := k.Sync(ctx, "/")
		if !errors.Is(err, client.ErrConnectionLoss) || ctx.Err() != nil {
			return err // otherwise the follower has only lost its leader for a moment
		}
	}
}
