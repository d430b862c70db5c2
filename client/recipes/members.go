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
		var members []Node // kept sorted, so that a change costs only the caller's copy
		due := true
		changed := func(change Change) {
			if wire.Parent(change.Path) == dir && !holdsMarkers(change.Node) {
				members, due = withChange(members, change), true
			}
		}
		err := NewCache(c, dir).run(ctx, changed, func() error {
			if due && !yield(append([]Node(nil), members...), nil) {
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

// withChange applies a change of a Cache to a sorted list that has had all earlier ones.
func withChange(nodes []Node, change Change) []Node {
	i, found := slices.BinarySearchFunc(nodes, change.Path, func(n Node, path string) int { return strings.Compare(n.Path, path) })
	switch {
	case change.Type == client.EventDeleted:
		return slices.Delete(nodes, i, i+1)
	case found:
		return slices.Replace(nodes, i, i+1, change.Node)
	}
	return slices.Insert(nodes, i, change.Node)
}

// holdsMarkers reports whether a znode is the one that an Update of its sibling leaves for a while.
func holdsMarkers(n Node) bool { return strings.HasSuffix(n.Path, onceSuffix) }
