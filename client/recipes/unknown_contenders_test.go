package recipes_test

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

func TestLocksWaitForAnUnknownLibrary(t *testing.T) {
	for _, prefix := range []string{"x-72057594037927937-", "lock-0a1b0a1b0a1b0a1b0a1b0a1b0a1b0a1b-", "n_", ""} {
		withFixture(t, func(w *fixture) {
			ours, other := w.dial(), w.dial()
			defer w.close(ours, other)
			_, err := other.Create(w.Context(), "/l", nil, client.CreateOptions{})
			require.NoError(w, err)
			holder, err := other.Create(w.Context(), "/l/"+prefix, []byte("other"), client.CreateOptions{Mode: client.ModeEphemeralSequential})
			require.NoError(w, err)
			var o recipes.LockOptions
			_, err = recipes.NewLock(ours, "/l", o).TryAcquire(w.Context())
			require.ErrorIs(w, err, recipes.ErrTaken)
			_, err = recipes.NewSemaphore(ours, "/l", 2, o).TryAcquire(w.Context())
			require.ErrorIs(w, err, recipes.ErrTaken)

			var leader recipes.Leader
			_ = recipes.NewElection(ours, "/l", o).Observe(w.timeout(time.Second), func(l recipes.Leader) { leader = l })
			assert.Equal(w, "other", leader.Identifier)

			acquired := make(chan error, 1)
			go func() {
				_, err := recipes.NewRWLock(ours, "/l", o).Read().Acquire(w.Context())
				acquired <- err
			}()
			synctest.Wait()
			require.Empty(w, acquired)
			holders, waiters, err := recipes.Participants(w.Context(), ours, "/l")
			require.NoError(w, err)
			assert.Equal(w, []string{holder}, holders)
			assert.Len(w, waiters, 1)

			w.close(other)
			require.NoError(w, <-acquired)
		})
	}
}

func TestOtherChildrenAreNoContenders(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		_, err := c.Create(w.Context(), "/l", nil, client.CreateOptions{})
		require.NoError(w, err)
		for name, mode := range map[string]client.CreateMode{
			"entry-":                     client.ModePersistentSequential,
			"member":                     client.ModeEphemeral,
			"leader:1798166168156000000": client.ModeEphemeral,
		} {
			_, err := c.Create(w.Context(), "/l/"+name, nil, client.CreateOptions{Mode: mode})
			require.NoError(w, err)
		}
		held, err := recipes.NewLock(c, "/l", recipes.LockOptions{}).TryAcquire(w.Context())
		require.NoError(w, err)
		holders, waiters, err := recipes.Participants(w.Context(), c, "/l")
		require.NoError(w, err)
		assert.Equal(w, []string{held.Path()}, holders)
		assert.Empty(w, waiters)
	})
}

func TestALockListsUnknownChildrenTogether(t *testing.T) {
	var requests atomic.Int32
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}, OnRequest: func(context.Context, client.RequestInfo) { requests.Add(1) }})
	entries := new(client.Ops).Create("/l", nil, client.CreateOptions{})
	for range 500 {
		entries.Create("/l/entry-", nil, client.CreateOptions{Mode: client.ModePersistentSequential})
	}
	_, err := c.Multi(t.Context(), entries)
	require.NoError(t, err)
	lock := recipes.NewLock(c, "/l", recipes.LockOptions{})
	held, err := lock.TryAcquire(t.Context())
	require.NoError(t, err)
	require.NoError(t, held.Release(t.Context()))
	assert.Less(t, requests.Load(), int32(20))

	holder, err := c.Create(t.Context(), "/l/n_", nil, client.CreateOptions{Mode: client.ModeEphemeralSequential})
	require.NoError(t, err)
	_, err = lock.TryAcquire(t.Context())
	require.ErrorIs(t, err, recipes.ErrTaken)
	require.NoError(t, c.Delete(t.Context(), holder, client.AnyVersion))

	setPermissions(t, c, "/l/entry-0000000007", "a")
	_, err = lock.Acquire(t.Context())
	assert.ErrorIs(t, err, client.ErrNoAuth)
	assert.ErrorContains(t, err, "the unreadable child entry-0000000007 may hold /l for another library; use another path")
}
