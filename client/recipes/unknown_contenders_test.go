package recipes_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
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
