package migrate

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestLeadWithSecurePorts(t *testing.T) {
	ensemble, err := wire.ParseEnsemble("server.1=a:1:2;a:2181;a:2281\nserver.2=b:1:2;;2281")
	require.NoError(t, err)
	require.Contains(t, observerLines("new:1:2", ensemble),
		"server.1=a:1:2:observer;127.0.0.1:2181;127.0.0.1:2281\nserver.2=b:1:2:observer;;127.0.0.1:2281\n")
	require.NoError(t, checkSecurePorts(ensemble[:1], &cluster.Cluster{}))
	require.Error(t, checkSecurePorts(ensemble, &cluster.Cluster{}))
	require.NoError(t, checkSecurePorts(ensemble, &cluster.Cluster{Dialer: client.DefaultDialer}))
}
