package recipes_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// withEachHeld calls body with a Held of each recipe that returns one, and with its client.
func withEachHeld(t *testing.T, body func(*fixture, *client.Client, *recipes.Held)) {
	t.Helper()
	type acquire = func(context.Context) (*recipes.Held, error)
	var o recipes.LockOptions
	for name, recipe := range map[string]func(*client.Client) acquire{
		"lock":      func(c *client.Client) acquire { return recipes.NewLock(c, "/l", o).Acquire },
		"try":       func(c *client.Client) acquire { return recipes.NewLock(c, "/l", o).TryAcquire },
		"reader":    func(c *client.Client) acquire { return recipes.NewRWLock(c, "/l", o).Read().Acquire },
		"writer":    func(c *client.Client) acquire { return recipes.NewRWLock(c, "/l", o).Write().Acquire },
		"semaphore": func(c *client.Client) acquire { return recipes.NewSemaphore(c, "/l", 2, o).Acquire },
		"election":  func(c *client.Client) acquire { return recipes.NewElection(c, "/l", o).Campaign },
	} {
		t.Run(name, func(t *testing.T) {
			withFixture(t, func(w *fixture) {
				c := w.dialRenewing()
				defer w.close(c)
				held, err := recipe(c)(w.Context())
				require.NoError(w, err)
				body(w, c, held)
			})
		})
	}
}

func TestLostLockHasNoLiveContext(t *testing.T) {
	withEachHeld(t, func(w *fixture, c *client.Client, held *recipes.Held) {
		earlier, end := held.Context(w.Context())
		defer end()
		require.NoError(w, c.Delete(w.Context(), held.Path(), client.AnyVersion))
		<-held.Lost()
		later, end := held.Context(w.Context())
		defer end()
		require.ErrorIs(w, context.Cause(earlier), recipes.ErrLost)
		require.ErrorIs(w, context.Cause(later), recipes.ErrLost)
	})
}

func TestReleasedLockHandsOutNoLiveContext(t *testing.T) {
	withEachHeld(t, func(w *fixture, _ *client.Client, held *recipes.Held) {
		earlier, end := held.Context(w.Context())
		defer end()
		require.NoError(w, held.Release(earlier))
		later, end := held.Context(w.Context())
		defer end()
		require.NoError(w, earlier.Err())
		require.ErrorIs(w, later.Err(), context.Canceled)
	})
}

// WithoutCancel stands for a write that was queued before the cancellation.
func TestFormerHolderCannotWriteInItsNextSession(t *testing.T) {
	withEachHeld(t, func(w *fixture, c *client.Client, held *recipes.Held) {
		working, end := held.Context(w.Context())
		defer end()
		w.server.Expire()
		<-held.Lost()
		_, err := c.Create(context.WithoutCancel(working), "/state", nil, client.CreateOptions{})
		require.ErrorIs(w, err, client.ErrSessionExpired)

		_ = held.Release(w.Context()) // the session has ended, and the znode with it
		_, err = c.Create(context.WithoutCancel(working), "/state", nil, client.CreateOptions{})
		require.ErrorIs(w, err, client.ErrSessionExpired)

		later, end := held.Context(w.Context())
		defer end()
		_, err = c.Create(context.WithoutCancel(later), "/state", nil, client.CreateOptions{})
		require.ErrorIs(w, err, client.ErrSessionExpired)
	})
}

func TestContextThatOutlivesAReleaseServesTheNextSession(t *testing.T) {
	withEachHeld(t, func(w *fixture, c *client.Client, held *recipes.Held) {
		working, end := held.Context(w.Context())
		defer end()
		require.NoError(w, held.Release(working))
		w.server.Expire()
		synctest.Wait()
		_, err := c.Create(working, "/state", nil, client.CreateOptions{})
		require.NoError(w, err)
	})
}

func TestOwnPinOutlivesARelease(t *testing.T) {
	withEachHeld(t, func(w *fixture, c *client.Client, held *recipes.Held) {
		working, end := held.Context(w.Context())
		defer end()
		pinned, _ := c.PinSession(working)
		require.NoError(w, held.Release(working))
		w.server.Expire()
		synctest.Wait()
		_, err := c.Create(pinned, "/state", nil, client.CreateOptions{})
		require.ErrorIs(w, err, client.ErrSessionExpired)
	})
}

func TestReleaseOfALostLockDoesNotLetItsContextWrite(t *testing.T) {
	withEachHeld(t, func(w *fixture, _ *client.Client, held *recipes.Held) {
		working, end := held.Context(w.Context())
		defer end()
		synctest.Wait()
		held.OutliveSession() // nothing has noticed it yet
		require.NoError(w, held.Release(w.Context()))
		require.ErrorIs(w, working.Err(), context.Canceled)
	})
}

func TestContextOfALockServesASecondClient(t *testing.T) {
	withEachHeld(t, func(w *fixture, _ *client.Client, held *recipes.Held) {
		elsewhere := &fixture{w.T, clienttest.New()}
		defer elsewhere.server.Close()
		second := elsewhere.dialRenewing()
		defer w.close(second)
		working, end := held.Context(w.Context())
		defer end()
		firstSession := second.SessionID()
		elsewhere.server.Expire()
		synctest.Wait()
		_, err := second.Create(working, "/state", nil, client.CreateOptions{})
		require.NoError(w, err)
		require.NotEqual(w, firstSession, second.SessionID())
	})
}

func TestContextEndsAtOnceAfterAPause(t *testing.T) {
	withEachHeld(t, func(w *fixture, _ *client.Client, held *recipes.Held) {
		working, end := held.Context(w.Context())
		defer end()
		synctest.Wait()
		held.Stall()
		require.ErrorIs(w, working.Err(), context.Canceled)
	})
}

func TestContextEndsAtOnceInTheNextSession(t *testing.T) {
	withEachHeld(t, func(w *fixture, _ *client.Client, held *recipes.Held) {
		working, end := held.Context(w.Context())
		defer end()
		synctest.Wait()
		held.OutliveSession()
		require.ErrorIs(w, working.Err(), context.Canceled)
		require.ErrorIs(w, held.Err(), client.ErrSessionExpired)
	})
}

func TestDeletionAfterAPauseIsAnExpiry(t *testing.T) {
	withEachHeld(t, func(w *fixture, c *client.Client, held *recipes.Held) {
		synctest.Wait()
		held.Stall()
		require.NoError(w, c.Delete(w.Context(), held.Path(), client.AnyVersion))
		<-held.Lost()
		require.ErrorIs(w, held.Err(), client.ErrSessionExpired)
		require.ErrorIs(w, held.Err(), recipes.ErrLost)
		require.ErrorContains(w, held.Err(), "session 0x")
	})
}
