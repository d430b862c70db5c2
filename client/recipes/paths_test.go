package recipes_test

import (
	"bytes"
	"context"
	"net"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// interceptedConn lets a test act just before a request reaches the server.
type interceptedConn struct {
	net.Conn
	beforeWrite func(request []byte)
}

func (c interceptedConn) Write(request []byte) (int, error) {
	c.beforeWrite(request)
	return c.Conn.Write(request)
}

func TestRecipeOutlastsACleanerOfEmptyParents(t *testing.T) {
	withFixture(t, func(w *fixture) {
		const rounds = 50
		var deletions atomic.Int32
		cleaner := w.dial()
		clean := func(request []byte) {
			if deletions.Load() == rounds || !bytes.Contains(request, []byte("/jobs/barrier")) {
				return
			}
			if cleaner.Delete(w.Context(), "/jobs", client.AnyVersion) == nil {
				deletions.Add(1)
			}
		}
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.server.Dial(ctx, network, address)
			return interceptedConn{conn, clean}, err
		}
		c, err := client.Dial(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: dial})
		require.NoError(w, err)
		defer w.close(c, cleaner)

		require.NoError(w, recipes.NewBarrier(c, "/jobs/barrier").Raise(w.Context()))
		require.EqualValues(w, rounds, deletions.Load())
		require.Equal(w, []string{"barrier"}, w.names(c, "/jobs"))
	})
}
