package recipes_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/wire"
)

// holdWith acquires a lock in a session for which the server grants this timeout.
func (w *fixture) holdWith(timeout time.Duration) (*client.Client, *recipes.Held) {
	w.server.GrantTimeout(int32(timeout.Milliseconds()))
	c := w.dial()
	held, err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).Acquire(w.Context())
	require.NoError(w, err)
	return c, held
}

// ZooKeeper shortens the timeout of a session that moves to a server with a lower limit.
func TestHolderObeysAShorterTimeout(t *testing.T) {
	const shorter = 4 * time.Second
	for name, beforeMove := range map[string]time.Duration{"between confirmations": time.Second, "during a confirmation": 11 * time.Second} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(w *fixture) {
				c, held := w.holdWith(80 * time.Second)
				defer w.close(c)
				w.server.Decide(func(r clienttest.Request) clienttest.Action {
					if r.Op == wire.OpPing || r.Op == wire.OpCloseSession {
						return clienttest.Answer
					}
					return clienttest.Ignore
				})
				synctest.Sleep(beforeMove)
				w.server.GrantTimeout(int32(shorter.Milliseconds()))
				w.server.Drop()
				moved := time.Now()

				<-held.Lost()
				require.ErrorIs(w, held.Err(), recipes.ErrSilence)
				require.Less(w, time.Since(moved), shorter)
				require.WithinRange(w, held.Deadline(), time.Now(), moved.Add(shorter+time.Second/10))
				w.server.Decide(nil)
			})
		})
	}
}

func TestHolderKeepsItsLockWithAShorterTimeout(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, held := w.holdWith(80 * time.Second)
		defer w.close(c)
		synctest.Sleep(time.Second)
		w.server.GrantTimeout(4000)
		w.server.Drop()
		synctest.Sleep(time.Minute)
		require.NoError(w, held.Err())
		require.LessOrEqual(w, time.Until(held.Deadline()), 4*time.Second)
		require.NoError(w, held.Release(w.Context()))
	})
}

// A server with a high minimum has granted more than the client asked for. The next server grants what is asked.
func TestHolderAsksForTheTimeoutThatItHas(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, held := w.holdWith(80 * time.Second)
		defer w.close(c)
		w.server.GrantTimeout(0)
		w.server.Drop()
		require.NoError(w, held.Release(w.Context()))
		require.Equal(w, 80*time.Second, c.SessionTimeout())
	})
}
