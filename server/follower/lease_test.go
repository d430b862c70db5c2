package follower

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestLease checks that the permission to follow ends with the program that needs it.
func TestLease(t *testing.T) {
	c := clusterAt{embedded.Start(t)}
	session := processes.Connect(t, client.Options{Servers: c})
	invitations := func() int {
		names, err := session.Children(t.Context(), "/zookeeper/config")
		require.NoError(t, err)
		return len(names)
	}
	granted := startLease(t.Context(), c)
	if n := invitations(); granted.token == "" || n != 1 { // and no reserved number
		t.Errorf("there are %d znodes for the token %q, %v", n, granted.token, granted.denied)
	}
	if granted.end(); invitations() != 0 {
		t.Error("the permission has stayed")
	}
}

type clusterAt []string

func (c clusterAt) Addresses() []string { return c }

func (c clusterAt) Asker() remote.Asker { return remote.Asker{Timeout: remote.AskTime} }

func (c clusterAt) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers = c
	return client.Dial(ctx, o)
}
