package recipes_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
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
