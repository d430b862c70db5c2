package recipes_test

import (
	"context"
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

// TestFollow changes settings step by step, including a missing znode and invalid data.
func TestFollow(t *testing.T) {
	withFixture(t, func(w *fixture) { testFollow(w.T, w.dial()) })
}

func testFollow(t *testing.T, c *client.Client) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	type settings struct{ Workers int }
	type applied struct {
		settings
		err error
	}
	got, ended := make(chan applied), make(chan error, 1)
	go func() {
		ended <- recipes.Follow(ctx, c, "/app", func(v settings, err error) { got <- applied{v, err} })
	}()
	if a := <-got; !errors.Is(a.err, client.ErrNoNode) {
		t.Errorf("without a node: got %v", a)
	}
	create := func(data string) func() error {
		return func() error { _, err := c.Create(ctx, "/app", []byte(data), client.CreateOptions{}); return err }
	}
	set := func(data string) func() error {
		return func() error { _, err := c.Set(ctx, "/app", []byte(data), client.AnyVersion); return err }
	}
	for _, step := range []struct {
		change  func() error
		workers int
		err     error
	}{
		{create(`{"workers": 1}`), 1, nil},
		{set(`{"workers": 2}`), 2, nil},
		{set(`{"workers": "many"}`), 0, recipes.ErrValue},
		{set(`{"workers": 3}`), 3, nil},
		{func() error { return c.Delete(ctx, "/app", client.AnyVersion) }, 0, client.ErrNoNode},
	} {
		require.NoError(t, step.change())
		if a := <-got; a.Workers != step.workers || !errors.Is(a.err, step.err) {
			t.Errorf("got %v, want %d, %v", a, step.workers, step.err)
		}
	}
	cancel()
	if err := <-ended; !errors.Is(err, context.Canceled) {
		t.Errorf("got %v", err)
	}
	_ = c.Close(t.Context())
}

// TestWorkEndsWithTheLock: Do cancels the context of its work when the session expires.
func TestWorkEndsWithTheLock(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		err := recipes.NewLock(c, "/lock", recipes.LockOptions{}).
			Do(w.Context(), func(ctx context.Context, token int64) error {
				if token <= 0 || ctx.Err() != nil {
					t.Errorf("got token %d, %v", token, ctx.Err())
				}
				w.server.Expire()
				<-ctx.Done()
				return context.Cause(ctx)
			})
		if !errors.Is(err, client.ErrSessionExpired) {
			t.Errorf("got %v, want ErrSessionExpired", err)
		}
		w.close(c)
	})
}
