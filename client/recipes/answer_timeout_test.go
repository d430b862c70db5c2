package recipes_test

import (
	"context"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// withLockInAnOutage calls body at the start of an outage that is longer than the client's
// AnswerTimeout, and much shorter than its session timeout.
func withLockInAnOutage(t *testing.T, body func(*fixture, *client.Client, *recipes.Held)) {
	t.Helper()
	withFixture(t, func(w *fixture) {
		c, err := client.Dial(w.Context(), client.Options{
			Servers:        []string{"a:1"},
			Dialer:         w.server.Dial,
			SessionTimeout: 40 * time.Second,
			AnswerTimeout:  time.Second,
		})
		require.NoError(w, err)
		defer w.close(c)
		held, err := recipes.NewLock(c, "/l", recipes.LockOptions{}).Acquire(w.Context())
		require.NoError(w, err)

		w.server.Refuse(true)
		w.server.Drop()
		time.AfterFunc(8*time.Second, func() { w.server.Refuse(false) })
		body(w, c, held)
	})
}

func TestReleaseOutlastsTheAnswerTimeout(t *testing.T) {
	withLockInAnOutage(t, func(w *fixture, c *client.Client, held *recipes.Held) {
		err := held.Release(w.Context())
		<-w.timeout(time.Minute).Done()
		require.Empty(w, w.names(c, "/l"))
		require.NoError(w, err)
	})
}

func TestLockOutlastsTheAnswerTimeout(t *testing.T) {
	withLockInAnOutage(t, func(w *fixture, _ *client.Client, held *recipes.Held) {
		<-w.timeout(time.Minute).Done()
		require.NoError(w, held.Err())
		require.NoError(w, held.Release(w.Context()))
	})
}

// stallingConn delays the next answer by three seconds when stalls is set.
type stallingConn struct {
	net.Conn
	stalls *atomic.Bool
}

func (c stallingConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if c.stalls.Swap(false) {
		time.Sleep(3 * time.Second)
	}
	return n, err
}

func TestTakeOutlastsTheAnswerTimeout(t *testing.T) {
	withFixture(t, func(w *fixture) {
		var stalls, hasStalled atomic.Bool
		c, err := client.Dial(w.Context(), client.Options{
			Servers: []string{"a:1"},
			Dialer: func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := w.server.Dial(ctx, network, address)
				return stallingConn{conn, &stalls}, err
			},
			SessionTimeout: 40 * time.Second,
			AnswerTimeout:  time.Second,
		})
		require.NoError(w, err)
		defer w.close(c)
		queue := recipes.NewQueue(c, "/q")
		require.NoError(w, queue.Put(w.Context(), []byte("job"), 1))
		w.server.Decide(func(r clienttest.Request) clienttest.Action {
			if r.Op == wire.OpMulti && !hasStalled.Swap(true) {
				stalls.Store(true)
			}
			return clienttest.Answer
		})

		job, err := queue.Take(w.Context())
		require.NoError(w, err)
		require.Equal(w, "job", string(job))
	})
}
