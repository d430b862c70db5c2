package client_test

import (
	"context"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestWatchEndsWithAnEndedContext(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		removals := w.loseAnswers(wire.OpRemoveWatches, 0)
		const watches = 20 // a select chooses at random between a free gate and an ended context
		for range watches {
			ctx, cancel := context.WithCancel(w.Context())
			watch, err := w.client.AddWatch(ctx, "/job", client.Recursive)
			require.NoError(w, err)
			cancel()
			require.ErrorIs(w, watch.Close(ctx), context.Canceled)
			w.expectEnd(watch.Events())
		}
		require.EqualValues(w, watches, removals.Load())
	})
}

func TestCloseEndsTheCurrentSessionDespiteAPin(t *testing.T) {
	withFixture(t, client.Options{RenewSession: true}, func(w *fixture) {
		pinned, _ := w.client.PinSession(w.Context())
		w.server.Expire()
		synctest.Wait()
		w.create("/renewed", "")
		require.NoError(w, w.client.Close(pinned))
		require.Zero(w, w.server.Sessions())
	})
}

func TestSecondCloseAlsoReportsAnOpenSession(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		c := w.dial(client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial})
		ended, cancel := context.WithCancel(w.Context())
		cancel()
		require.Error(w, c.Close(ended))
		require.ErrorContains(w, c.Close(w.Context()), "did not confirm the end of session")
		require.Equal(w, 2, w.server.Sessions())
	})
}

func TestCloseSparesAnotherWatchOnThePath(t *testing.T) {
	withFixture(t, client.Options{}, func(w *fixture) {
		closed, err := w.client.AddWatch(w.Context(), "/job", client.Recursive)
		require.NoError(w, err)
		kept, err := w.client.AddWatch(w.Context(), "/job", client.Recursive)
		require.NoError(w, err)
		removals := w.loseAnswers(wire.OpRemoveWatches, 0)
		require.NoError(w, closed.Close(w.Context()))
		require.Zero(w, removals.Load())
		w.create("/job", "")
		require.Equal(w, client.EventCreated, (<-kept.Events()).Type)
	})
}
