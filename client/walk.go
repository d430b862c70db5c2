package client

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Subtree returns path and all paths below it, level by level. It skips znodes that
// are deleted while it reads.
func (c *Client) Subtree(ctx context.Context, path string) ([]string, error) {
	var paths []string
	err := c.Walk(ctx, path, 0, func(path string, _ *Stat, refusal error) error {
		paths = append(paths, path)
		return refusal
	})
	if err != nil {
		return nil, err
	}
	return paths, nil
}

// Walk calls the function 'visit' for root and all znodes below it, level by level, and siblings in the order of their
// names. It reads ahead, and may skip znodes that are deleted in the meantime. The Stat is nil if the client may not
// read it, and the refusal is set if the client may not list the znode's children. An error of 'visit' ends the walk.
//
// If the limit is above 0, Walk stops listing when it has found more znodes than that below root. It visits those that
// it has found, and returns ErrLimitExceeded.
func (c *Client) Walk(ctx context.Context, root string, limit int, visit func(path string, stat *Stat, refusal error) error) error {
	l := &lister{c: c, root: root, limit: int64(limit)}
	err := parallel.Walk[listedZnode, *Stat]{
		Read: func(z listedZnode, budget *parallel.Budget) (*Stat, []listedZnode, error) {
			return l.read(ctx, z, budget)
		},
		Visit: func(z listedZnode, stat *Stat, err error) error {
			switch {
			case errors.Is(err, ErrNoNode) && z.path != root:
				return nil
			case err != nil && !errors.Is(err, ErrNoAuth):
				return err
			}
			return visit(z.path, stat, err)
		},
	}.Run(listedZnode{path: root})
	if err == nil && l.isFull() {
		return &OpError{"walk", root, ErrLimitExceeded}
	}
	return err
}

// listedZnode is a znode as the list of its parent shows it. The stat may be nil.
type listedZnode struct {
	path string
	stat *Stat
}

// lister does the reads of one Walk, concurrently.
type lister struct {
	c     *Client
	root  string
	limit int64
	found atomic.Int64
}

func (l *lister) isFull() bool { return l.limit > 0 && l.found.Load() > l.limit }

// read lists a znode's children, unless its stat shows that it has none.
func (l *lister) read(ctx context.Context, z listedZnode, budget *parallel.Budget) (*Stat, []listedZnode, error) {
	if z.stat == nil && z.path != l.root {
		stat, exists, err := l.c.Exists(ctx, z.path)
		switch {
		case exists:
			z.stat = &stat
		case err == nil:
			return nil, nil, ErrNoNode
		case !errors.Is(err, ErrNoAuth):
			return nil, nil, err
		}
	}
	if z.stat != nil {
		if z.stat.NumChildren == 0 {
			return z.stat, nil, nil
		}
		const withStats = 3 // a stat takes twice as much memory as a path
		if err := budget.Reserve(withStats * parallel.ListBytes(z.path, z.stat.NumChildren)); err != nil {
			return nil, nil, err
		}
	}
	var children []listedZnode
	prefix := strings.TrimSuffix(z.path, "/") + "/"
	for after := ""; !l.isFull(); {
		page, err := l.listPage(ctx, z.path, after)
		if err != nil {
			return z.stat, nil, err
		}
		if z.stat == nil {
			z.stat = &page.Stat
		}
		for i := range page.Children {
			child := &page.Children[i]
			listed := listedZnode{path: prefix + child.Name}
			if child.HasStat {
				listed.stat = &child.Stat
			}
			children, after = append(children, listed), child.Name
		}
		l.found.Add(int64(len(page.Children)))
		if !page.More {
			break
		}
	}
	return z.stat, children, nil
}

// listPage returns children with their stats if the server sends both in one reply. Otherwise it returns all names, and
// leaves the stats to the walk, which limits the requests in flight.
func (l *lister) listPage(ctx context.Context, path, after string) (Page, error) {
	req := l.c.newRequest(wire.OpListPage)
	req.needs = wire.ExtensionsOf(wire.OpListPage)
	page, err := l.c.listPage(ctx, path, PageOptions{After: after, Stats: true}, 0, req)
	if !errors.Is(err, ErrUnsupported) {
		return page, err
	}
	names, stat, err := l.c.Children2(ctx, path)
	page = cutPage(names, PageOptions{After: after})
	page.Stat = stat
	return page, err
}
