package recipes

import (
	"context"
	"errors"
	"iter"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Members iterates over the whole list of a znode's children with their data, sorted by path: at once, and whenever a child comes, goes
// or changes. It is meant for the instances that Register keeps below dir, which need not exist.
//
// It has the guarantees of Cache, and never yields a list that is half loaded. An error is the last value; it says why ctx or the client
// has ended, or why the servers refuse the read.
func Members(ctx context.Context, c *client.Client, dir string) iter.Seq2[[]Node, error] {
	return func(yield func([]Node, error) bool) {
		cache := NewCache(c, dir)
		due := true
		changed := func(change Change) { due = due || wire.Parent(change.Path) == dir && !holdsMarkers(change.Node) }
		err := cache.run(ctx, changed, func() error {
			if due && !yield(slices.DeleteFunc(cache.Children(dir), holdsMarkers), nil) {
				return errBreak
			}
			due = false
			return nil
		})
		if !errors.Is(err, errBreak) {
			yield(nil, err)
		}
	}
}

// holdsMarkers reports whether a znode is the one that an Update of its sibling leaves for a while.
func holdsMarkers(n Node) bool { return strings.HasSuffix(n.Path, onceSuffix) }
