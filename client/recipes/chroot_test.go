package recipes_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
)

func TestRecipesNameAMissingChroot(t *testing.T) {
	withFixture(t, func(w *fixture) {
		c := dialRenewing(w.T, client.Options{Servers: []string{"a:1/prod/app"}, Dialer: w.server.Dial})
		defer w.close(c)
		ctx, cancel := context.WithCancel(w.Context())
		defer cancel()
		failures := map[string]error{}
		_, failures["lock"] = recipes.NewLock(c, "/l", recipes.LockOptions{}).Acquire(ctx)
		_, failures["counter"] = recipes.NewCounter(c, "/n").Add(ctx, 1)
		failures["register"] = recipes.Register(ctx, c, "/services/a", nil)
		require.ErrorIs(w, recipes.Follow(ctx, c, "/settings", func(_ int, err error) {
			failures["follow"] = err
			cancel()
		}), context.Canceled)
		for name, err := range failures {
			require.ErrorIs(w, err, client.ErrNoNode, name)
			require.ErrorContains(w, err, "chroot /prod/app", name)
		}
	})
}
