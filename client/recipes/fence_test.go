package recipes_test

import (
	"context"
	"errors"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/clienttest"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
	"github.com/zabkeeper/zabkeeper/wire"
)

func appendX(data []byte) ([]byte, error) { return append(data, 'x'), nil }

// fencedWrites both create /written.
var fencedWrites = map[string]func(context.Context, *client.Client) error{
	"multi": func(ctx context.Context, c *client.Client) error {
		_, err := recipes.FencedMulti(ctx, c, new(client.Ops).Create("/written", nil, client.CreateOptions{}))
		return err
	},
	"update": func(ctx context.Context, c *client.Client) error { return recipes.Update(ctx, c, "/written", appendX) },
}

func TestFencedWritesFailAfterEveryKindOfLoss(t *testing.T) {
	losses := map[string]func(w *fixture, c *client.Client, held *recipes.Held){
		"none":    func(*fixture, *client.Client, *recipes.Held) {},
		"release": func(w *fixture, _ *client.Client, held *recipes.Held) { require.NoError(w, held.Release(w.Context())) },
		"stall":   func(_ *fixture, _ *client.Client, held *recipes.Held) { held.Stall() },
		"expiry":  func(w *fixture, c *client.Client, _ *recipes.Held) { w.server.Expire(); <-c.Done() },
		// The holder cannot know of this one when it sends the write.
		"deletion on the way": func(w *fixture, _ *client.Client, held *recipes.Held) {
			var once sync.Once
			w.server.Decide(func(r clienttest.Request) clienttest.Action {
				if r.Op == wire.OpMulti {
					once.Do(func() {
						other := w.dial()
						defer w.close(other)
						assert.NoError(w, other.Delete(w.Context(), held.Path(), client.AnyVersion))
					})
				}
				return clienttest.Answer
			})
		},
	}
	for name, write := range fencedWrites {
		for loss, lose := range losses {
			withFixture(t, func(w *fixture) {
				c := w.dial()
				defer w.close(c)
				outer, err := recipes.NewLock(c, "/outer", recipes.LockOptions{}).Acquire(w.Context())
				require.NoError(w, err)
				ctx, end := outer.Context(w.Context())
				defer end()
				_ = recipes.NewLock(c, "/inner", recipes.LockOptions{}).Do(ctx, func(ctx context.Context, _ int64) error {
					lose(w, c, outer)
					err = write(context.WithoutCancel(ctx), c)
					return nil
				})
				_, written := w.server.Data("/written")
				require.Equal(w, loss == "none", written, "%s, %s: %v", name, loss, err)
				if loss != "none" {
					require.ErrorIs(w, err, recipes.ErrLost, "%s, %s", name, loss)
					require.NotErrorIs(w, err, client.ErrNoNode)
				}
			})
		}
	}
}

func TestAWriteThatCannotBeFencedIsRefused(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c, other := w.dial(), w.dial()
		defer w.close(c, other)
		require.ErrorIs(w, fencedWrites["multi"](w.Context(), c), client.ErrOptions)
		require.NoError(w, recipes.NewLock(c, "/l", recipes.LockOptions{}).Do(w.Context(), func(ctx context.Context, _ int64) error {
			for name, write := range fencedWrites {
				require.ErrorIs(w, write(ctx, other), client.ErrOptions, name)
			}
			results, err := recipes.FencedMulti(ctx, c, new(client.Ops).Delete("/missing", client.AnyVersion))
			require.NotErrorIs(w, err, recipes.ErrLost)
			require.Len(w, results, 1)
			require.ErrorIs(w, results[0].Err, client.ErrNoNode)

			w.server.Decide(func(clienttest.Request) clienttest.Action { return clienttest.DropAfter })
			require.ErrorIs(w, fencedWrites["multi"](ctx, c), recipes.ErrUnknown)
			w.server.Decide(nil)
			return nil
		}))
	})
}

// A claim's znode has the same name for the next worker.
func TestAReplacedClaimDoesNotWrite(t *testing.T) {
	c := dialRenewing(t, client.Options{Servers: []string{embedded.Start(t)}})
	q := recipes.NewLockingQueue(c, "/jobs")
	require.NoError(t, q.Put(t.Context(), nil, recipes.DefaultPriority))
	first, err := q.Take(t.Context())
	require.NoError(t, err)
	ctx, end := first.Context(t.Context())
	defer end()
	require.NoError(t, fencedWrites["update"](ctx, c))
	require.NoError(t, first.Release(t.Context()))
	second, err := q.Take(t.Context())
	require.NoError(t, err)
	require.ErrorIs(t, fencedWrites["update"](ctx, c), recipes.ErrLost)
	require.NoError(t, second.Ack(t.Context()))
}

func TestUpdateWritesOnceWhicheverRequestIsLost(t *testing.T) {
	for _, action := range []clienttest.Action{clienttest.DropBefore, clienttest.DropAfter} {
		for lost := 1; lost <= 12; lost++ {
			withFixture(t, func(w *fixture) {
				c := w.dial()
				defer w.close(c)
				requests, calls := 0, 0
				w.server.Decide(func(clienttest.Request) clienttest.Action {
					if requests++; requests == lost {
						return action
					}
					return clienttest.Answer
				})
				for range 2 {
					require.NoError(w, recipes.Update(w.Context(), c, "/a/b", func(data []byte) ([]byte, error) {
						calls++
						return appendX(data)
					}))
				}
				data, _ := w.server.Data("/a/b")
				require.Equal(w, "xx", data)
				require.Equal(w, 2, calls)
				synctest.Wait()
				w.server.Decide(nil)
			})
		}
	}
}

func TestUpdateRepeatsAfterAConflictAndStopsAtAnError(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dial()
		defer w.close(c)
		var seen []string
		require.NoError(w, recipes.Update(w.Context(), c, "/a", func(data []byte) ([]byte, error) {
			if seen = append(seen, string(data)); len(seen) < 3 {
				require.NoError(w, recipes.Update(w.Context(), c, "/a", appendX))
			}
			return append(data, 'y'), nil
		}))
		require.Equal(w, []string{"", "x", "xx"}, seen)

		refusal := errors.Join(client.ErrBadVersion)
		require.Equal(w, refusal, recipes.Update(w.Context(), c, "/b/c", func([]byte) ([]byte, error) { return nil, refusal }))
		_, exists := w.server.Data("/b")
		require.False(w, exists)
	})
}

// The function may use another client, whose session has expired.
func TestUpdateTakesNoErrorOfItsFunctionForItsOwn(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := w.dialRenewing()
		defer w.close(c)
		check := func(ctx context.Context, _ int64) error {
			calls := 0
			err := recipes.Update(ctx, c, "/a", func([]byte) ([]byte, error) {
				calls++
				require.Equal(w, 1, calls)
				return nil, client.ErrSessionExpired
			})
			require.Equal(w, client.ErrSessionExpired, err)
			return nil
		}
		require.NoError(w, check(w.Context(), 0))
		require.NoError(w, recipes.NewLock(c, "/lock", recipes.LockOptions{}).Do(w.Context(), check))
	})
}
