package cluster

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ConnectTime is how long connecting may take.
const ConnectTime = 10 * time.Second

// Connecting looks up the servers' names, and then returns a context that ends after ConnectTime.
func (c *Cluster) Connecting(ctx context.Context) (context.Context, context.CancelFunc) {
	resolver.Await(ctx, c.Servers...)
	return context.WithTimeout(ctx, ConnectTime)
}

// Addresses returns the servers to ask one by one. For dns-srv://NAME, those are the present targets of its records.
func (c *Cluster) Addresses() []string {
	ctx, cancel := context.WithTimeout(context.Background(), ConnectTime)
	defer cancel()
	return resolver.Targets(ctx, c.Servers)
}

// Connect calls Dial with a timeout of ConnectTime. If o.Operator is set, it chooses the servers as AsOperator does.
func (c *Cluster) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	ctx, cancel := c.Connecting(ctx)
	defer cancel()
	if o.Operator {
		c = AsOperator(ctx, c, c.Servers)
	}
	return c.Dial(ctx, o)
}

// WholeCluster returns the cluster that args or the flags name. The user's address must not have a path.
func WholeCluster(env *Environment, args []string) (*Cluster, error) {
	c, err := env.Cluster.FindToOperate(Address(args))
	if err == nil && c.Chroot != "" {
		err = fmt.Errorf("%s: remove the path from the address, because this command works on whole clusters", c)
	}
	if err == nil {
		// The client keeps retrying, because the code that copies the tree decides when to give up.
		c.Patient = true
	}
	return c, err
}

// DialOperator returns a function that connects to a zabkeeper cluster, for operators' commands.
func DialOperator(c *Cluster) func(context.Context) (*client.Client, error) {
	return func(ctx context.Context) (*client.Client, error) {
		o := client.Options{FrameBytesMax: remote.OperatorFrameBytesMax, Operator: true}
		if c.Outages != nil {
			o.OnState = ReportOutages(c.Outages)
		}
		zk, err := c.Connect(ctx, o)
		if err != nil {
			return nil, err
		}
		switch _, err := zk.Mirror(ctx, &wire.MirrorRequest{Step: wire.MirrorStatus}); {
		case errors.Is(err, client.ErrNoAuth):
			remote.Close(zk)
			return nil, remote.ErrNotOperator
		case errors.Is(err, client.ErrAuthRequired):
			remote.Close(zk)
			return nil, client.ErrAuthRequired
		}
		// Other errors are ignored here, because the code that copies the tree retries its requests.
		return zk, nil
	}
}
