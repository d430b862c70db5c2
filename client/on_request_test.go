package client_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
)

func TestOnRequestIncludesTheWaitForAConnection(t *testing.T) {
	var last client.RequestInfo
	withFixture(t, client.Options{OnRequest: func(_ context.Context, r client.RequestInfo) { last = r }}, func(w *fixture) {
		w.server.Refuse(true)
		w.server.Drop()
		synctest.Wait()
		start := time.Now()
		_, _, err := w.client.Get(withTimeout(w.Context(), 3*time.Second), "/a")
		require.ErrorIs(w, err, client.ErrNotSent)
		assert.ErrorIs(w, last.Err, client.ErrNotSent)
		assert.Equal(w, start, last.Start)
		assert.Equal(w, 3*time.Second, last.Duration)
		w.server.Refuse(false)
	})
}

// callerKey marks the context of a test's calls.
type callerKey struct{}

func TestOnRequest(t *testing.T) {
	type seen struct {
		op, path string
		err      error
	}
	var all []seen
	hook := func(ctx context.Context, r client.RequestInfo) {
		if ctx.Value(callerKey{}) != nil {
			all = append(all, seen{r.Op, r.Path, r.Err})
		}
	}
	withFixture(t, client.Options{Chroot: "/app", OnRequest: hook}, func(w *fixture) {
		w.server.Users(map[string]string{"anna": "secret"})
		w.create("/", "")
		c, ctx := w.client, context.WithValue(w.Context(), callerKey{}, true)
		_, _ = c.Put(ctx, "/a", []byte("value"), client.CreateOptions{})
		_, _, _ = c.Exists(ctx, "/missing")
		_, _ = c.Multi(ctx, new(client.Ops).Check("/a", 0).Delete("/a", 7))
		_, _ = c.MultiRead(ctx, new(client.Reads).Get("/missing"))
		_, _ = c.ListPage(ctx, "/", client.PageOptions{})
		_, _ = c.Confirm(ctx, "/a")
		_, _ = c.Extensions(ctx)
		_ = c.AddAuth(ctx, "digest", []byte("anna:secret"))
		_ = c.AddAuth(ctx, "sasl", []byte("anna:secret"))
		watch, err := c.AddWatch(ctx, "/a", client.Persistent)
		require.NoError(w, err)
		_ = watch.Close(ctx)
		_ = c.Close(ctx)
	})
	assert.Equal(t, []seen{
		{"set", "/a", client.ErrNoNode},
		{"exists", "/", nil}, // is the chroot missing?
		{"create", "/a", nil},
		{"exists", "/missing", nil},
		{"multi", "/a", client.ErrBadVersion},
		{"multiRead", "/missing", nil},
		{"children", "/", nil},
		{"confirm", "/a", nil},
		{"extensions", "", nil},
		{"addAuth", "", nil},
		{"addAuth", "", nil},
		{"addWatch", "/a", nil},
		{"removeWatches", "/a", nil},
		{"close", "", nil},
	}, all)
}
