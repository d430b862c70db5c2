package client

import (
	"context"
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client/clienttest"
)

func TestASessionFollowsTheServiceRecords(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		server := clienttest.New()
		defer server.Close()
		var reachable, published atomic.Value // one address each; "" is published while DNS is down
		c, err := newClient(Options{
			Servers: []string{"dns-srv://zk.example.test/app"},
			Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
				if address != reachable.Load() {
					return nil, errors.New("no such server")
				}
				return server.Dial(ctx, network, address)
			},
		})
		require.NoError(t, err)
		c.servers.find = func(context.Context) ([]string, error) {
			if address := published.Load().(string); address != "" {
				return []string{address}, nil
			}
			return nil, errors.New("DNS is down")
		}
		reachable.Store("old:2181")
		published.Store("old:2181")
		_, err = c.start(t.Context())
		require.NoError(t, err)
		defer c.Close(t.Context())
		assert.Equal(t, "/app", c.Chroot())
		session := c.SessionID()

		for _, step := range []struct{ reachable, published string }{{"old:2181", ""}, {"new:2181", "new:2181"}} {
			reachable.Store(step.reachable)
			published.Store(step.published)
			server.Drop()
			synctest.Wait()
			_, _, err = c.Exists(t.Context(), "/")
			require.NoError(t, err, step)
			assert.Equal(t, session, c.SessionID())
		}
	})
}

func TestAServiceStandsAlone(t *testing.T) {
	for _, servers := range [][]string{{"dns-srv://"}, {"dns-srv://a,b"}, {"dns-srv://a:2181"}, {"dns-srv://a", "b:2181"}, {"b:2181,dns-srv://a"}} {
		_, err := newClient(Options{Servers: servers})
		assert.ErrorIs(t, err, ErrOptions, servers)
	}
}
