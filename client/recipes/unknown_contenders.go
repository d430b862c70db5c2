package recipes

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// unknownContenders returns the ephemeral, sequential children whose names are not those of a known library. Nearly
// every lock recipe queues with such znodes, so each of them counts as a writer.
func unknownContenders(ctx context.Context, c *client.Client, path string, names []string) ([]member, error) {
	return keepEphemeral(ctx, c, path, withUnknownNames(names))
}

func withUnknownNames(names []string) (unknown []member) {
	for _, name := range names {
		prefix, number, isSequential := sequence(name)
		isKnown := slices.ContainsFunc(allInfixes, func(infix string) bool { return strings.HasSuffix(prefix, infix) })
		if isSequential && !isKnown && !isPlainID(name) {
			unknown = append(unknown, member{name, number, prefix})
		}
	}
	return unknown
}

// wholeQueue returns the contenders of all libraries among the children of path, in queue order.
func wholeQueue(ctx context.Context, c *client.Client, path string, names []string) ([]member, error) {
	queue := contendersOf(names, allInfixes...)
	unknown, err := unknownContenders(ctx, c, path, names)
	if err != nil || len(unknown) == 0 {
		return queue, err
	}
	_, parent, err := read(ctx, c, path)
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return nil, err
	}
	// A number that the parent has not given out is only the end of a name, such as a timestamp. No contender waits
	// for that znode. The count of changes is no limit once it has wrapped.
	if parent.Cversion >= 0 {
		unknown = slices.DeleteFunc(unknown, func(m member) bool { return m.number > int64(parent.Cversion) })
	}
	return inQueueOrder(append(queue, unknown...)), nil
}

// keepEphemeral drops the children of path that are persistent or gone. One that the client may not read stays.
func keepEphemeral(ctx context.Context, c *client.Client, path string, children []member) ([]member, error) {
	if len(children) == 0 {
		return nil, nil
	}
	keep := make([]bool, len(children))
	err := parallel.UntilError(len(children), readBatch, func(i int) error {
		return retryWhileUnknown(func() error {
			stat, _, err := c.Exists(ctx, zpath.Child(path, children[i].name))
			isUnreadable := errors.Is(err, client.ErrNoAuth)
			keep[i] = isUnreadable || stat.EphemeralOwner != 0
			if isUnreadable {
				return nil
			}
			return err
		})
	})
	if err != nil {
		return nil, err
	}
	var kept []member
	for i, child := range children {
		if keep[i] {
			kept = append(kept, child)
		}
	}
	return kept, nil
}
