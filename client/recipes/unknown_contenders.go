package recipes

import (
	"context"
	"errors"
	"fmt"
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

// watchContender is getW for a participant of the queue at path.
func watchContender(ctx context.Context, c *client.Client, path, name string) ([]byte, client.Stat, watch, error) {
	data, stat, gone, err := getW(ctx, c, zpath.Child(path, name))
	if errors.Is(err, client.ErrNoAuth) && len(withUnknownNames([]string{name})) > 0 {
		err = fmt.Errorf("the unreadable child %s may hold %s for another library; use another path: %w", name, path, err)
	}
	return data, stat, gone, err
}

// keepEphemeral drops the children of path that are persistent or gone. One that the client may not read stays.
//
// The queue's own listing has no stats, which would make it more than twice as large, although known names need none.
func keepEphemeral(ctx context.Context, c *client.Client, path string, children []member) ([]member, error) {
	if len(children) == 0 {
		return nil, nil
	}
	var found []client.Child
	err := retryWhileUnknown(func() (err error) {
		found, err = statsOf(ctx, c, path, namesOf(children))
		return err
	})
	if err != nil && !errors.Is(err, client.ErrNoNode) {
		return nil, err
	}
	keep := map[string]bool{}
	for _, child := range found {
		keep[child.Name] = !child.HasStat || child.Stat.EphemeralOwner != 0
	}
	return slices.DeleteFunc(children, func(m member) bool { return !keep[m.name] }), nil
}

// statsOf returns at least those of the named children that still exist. It takes one listing, or with ZooKeeper a request for each.
func statsOf(ctx context.Context, c *client.Client, path string, names []string) (found []client.Child, _ error) {
	extensions, err := c.Extensions(ctx)
	if err != nil {
		return nil, err
	}
	if extensions.Has(client.ExtListPage) {
		prefix, last := slices.Min(names), slices.Max(names)
		for !strings.HasPrefix(last, prefix) {
			prefix = prefix[:len(prefix)-1]
		}
		for child, err := range c.AllChildren(ctx, path, client.PageOptions{Prefix: prefix, Stats: true}) {
			if err != nil {
				return nil, err
			}
			found = append(found, child)
		}
		return found, nil
	}
	found = make([]client.Child, len(names))
	err = parallel.UntilError(len(names), readBatch, func(i int) error {
		stat, exists, err := c.Exists(ctx, zpath.Child(path, names[i]))
		if exists || errors.Is(err, client.ErrNoAuth) {
			found[i], err = client.Child{Name: names[i], HasStat: exists, Stat: stat}, nil
		}
		return err
	})
	return found, err
}
