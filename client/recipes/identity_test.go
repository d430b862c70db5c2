package recipes_test

import (
	"bytes"
	"context"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func (w *fixture) dialLogging() (*client.Client, *bytes.Buffer) {
	var log bytes.Buffer
	c, err := client.Dial(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial, Logger: slog.New(slog.NewTextHandler(&log, nil))})
	require.NoError(w, err)
	return c, &log
}

func TestEqualIdentifiersHaveOneShare(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, log := w.dialLogging()
		defer w.close(c)
		run := func(work func(context.Context, int, int64) error) (stop func()) {
			ctx, cancel := context.WithCancel(w.Context())
			go func() { assert.ErrorIs(w, recipes.NewShards(c, "/s", 12, "b").Run(ctx, work), context.Canceled) }()
			return cancel
		}
		a, b := w.startShards("a", 12, done), w.startShards("b", 12, done)
		before, _ := w.settledOwners(c)
		waiter := func(context.Context, int, int64) error { w.Error("the instance that waits has worked"); return nil }

		stop := run(waiter)
		w.settledOwners(c)
		stop()
		after, _ := w.settledOwners(c)
		require.Equal(w, before, after, "the one that has waited takes nothing with it")
		require.Equal(w, 1, strings.Count(log.String(), "same identifier"))

		defer run(done)()
		w.settledOwners(c)
		b.link.Cut()
		w.server.ExpireSession(b.c.SessionID())
		w.settledOwners(c)
		defer run(waiter)() // in the same session
		_, shares := w.settledOwners(c)
		require.Equal(w, map[string]int{"a": 6, "b": 6}, shares)
		require.Equal(w, 3, strings.Count(log.String(), "same identifier"))

		nameless := []*shardInstance{w.startShards("", 12, done), w.startShards("", 12, done)}
		_, shares = w.settledOwners(c)
		require.Equal(w, map[string]int{"a": 3, "b": 3, "": 6}, shares)
		b.stop()
		b.link.Restore()
		w.endShards(append(nameless, a, b)...)
	})
}

func TestRegisterLogsItsWaitAndLeavesOrdinaryParents(t *testing.T) {
	withFixture(t, func(w *fixture) {
		first := w.dial()
		second, log := w.dialLogging()
		defer w.close(first, second)
		go func() { _ = recipes.Register(w.timeout(time.Second), first, "/services/mail/a", nil) }()
		synctest.Wait()
		require.ErrorIs(w, recipes.Register(w.timeout(time.Minute), second, "/services/mail/a", nil), context.DeadlineExceeded)
		assert.Equal(w, 1, strings.Count(log.String(), "another session has the path"))
		assert.Empty(w, w.names(first, "/services/mail"))
		assert.False(w, recipes.DeleteIfIdle(w.Context(), first, "/services/mail"))
	})
}

func TestRecipesLearnWhyTheClientHasEnded(t *testing.T) {
	withFixture(t, func(w *fixture) {
		w.server.Users(map[string]string{"app": "old"})
		login := &client.SASL{User: "app", Password: "old"}
		c, err := client.DialService(w.Context(), client.Options{Servers: []string{"a:1"}, Dialer: w.server.Dial, SASL: login})
		require.NoError(w, err)
		ended := make(chan error, 3)
		go func() { ended <- recipes.Register(w.Context(), c, "/me", nil) }()
		go func() { ended <- recipes.NewShards(c, "/s", 1, "a").Run(w.Context(), done) }()
		synctest.Wait()
		w.server.Users(map[string]string{"app": "new"})
		w.server.Drop()
		<-c.Done()
		ended <- recipes.Update(w.Context(), c, "/n", appendPlus)
		for range cap(ended) {
			err := <-ended
			assert.ErrorIs(w, err, client.ErrAuthFailed)
			assert.ErrorContains(w, err, `the client has ended, because it could not log in at a:1: login of "app": authentication failed; check`)
		}
	})
}
