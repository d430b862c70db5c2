package backup

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/backup/pull"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// plainCluster has neither TLS nor logins.
type plainCluster []string

func (c plainCluster) Addresses() []string { return c }
func (plainCluster) Asker() remote.Asker   { return remote.Asker{Timeout: remote.AskTime} }
func (c plainCluster) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	o.Servers = c
	return client.Dial(ctx, o)
}

func TestPreviousArchiveCanReachALoadedState(t *testing.T) {
	ctx, c := t.Context(), plainCluster{embedded.Start(t)}
	reader, err := pull.Open(ctx, c, pull.Options{})
	require.NoError(t, err)
	from, err := Pull(ctx, reader)
	require.NoError(t, err)
	_, err = processes.Connect(t, client.Options{Servers: c}).Create(ctx, "/later", nil, client.CreateOptions{})
	require.NoError(t, err)

	state, err := from.Load(ctx)
	require.NoError(t, err)
	require.GreaterOrEqual(t, from.Applied(), state.Zxid)
	require.NoError(t, from.Close())
}
