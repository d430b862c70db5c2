package subtree

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

func TestCleanupGivesUpOnASilentServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := clienttest.New()
		defer server.Close()
		ctx, cancel := context.WithCancel(t.Context())
		dial := func() *client.Client {
			zk, err := client.Dial(ctx, client.Options{Servers: []string{"192.0.2.1:2181"}, Dialer: server.Dial, SessionTimeout: time.Minute})
			require.NoError(t, err)
			return zk
		}
		im := Import{Client: dial()}
		defer im.Client.Close(ctx)
		im.grants = grants{pending: []parent{{path: "/app"}}, second: dial()}

		server.Decide(func(clienttest.Request) clienttest.Action { return clienttest.Ignore })
		cancel()
		began := time.Now() // on the simulated clock
		require.ErrorContains(t, im.Finish(ctx), "still have a temporary entry")
		require.LessOrEqual(t, time.Since(began), 7*time.Second)
	})
}
