package recipes_test

import (
	"context"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/embedded"
)

// TestCacheNeverGoesBack: two znodes are set in turn, so that the events of each are not adjacent.
func TestCacheNeverGoesBack(t *testing.T) {
	o := client.Options{Servers: []string{embedded.Start(t)}}
	writer := dialRenewing(t, o)
	paths := []string{"/app/a", "/app/b"}
	for _, path := range paths {
		_, err := writer.Create(t.Context(), path, nil, client.CreateOptions{Parents: true})
		require.NoError(t, err)
	}
	ctx, stop := context.WithTimeout(t.Context(), waitTimeout)
	var writers sync.WaitGroup
	defer writers.Wait()
	defer stop()
	for n := range 16 {
		writers.Go(func() {
			for ctx.Err() == nil {
				_, _ = writer.Set(ctx, paths[n%2], []byte("v"), client.AnyVersion)
			}
		})
	}
	versions, changes := map[string]int32{}, 0
	const enough = 3000
	err := recipes.NewCache(dialRenewing(t, o), "/app").Run(ctx, func(c recipes.Change) {
		if c.Stat.Version < versions[c.Path] {
			t.Errorf("%s went from version %d back to %d", c.Path, versions[c.Path], c.Stat.Version)
		}
		versions[c.Path] = c.Stat.Version
		changes++
		if changes == enough {
			stop()
		}
	})
	if changes < enough {
		t.Errorf("the cache ended after %d changes: %v", changes, err)
	}
}
