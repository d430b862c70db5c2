package remote

import (
	"context"
	"errors"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

const (
	// pageChildrenMax is how many children a walk lists at once. It lists further ones as it gets near them, so that a wide znode takes
	// no more memory than a narrow one.
	pageChildrenMax = 8192
	// withStats is how many times the memory of their paths a list of children with their stats takes.
	withStats = 3
)

// place is where a walk finds a node.
type place struct {
	Path  string
	Depth int  // levels below the start of the walk
	Last  bool // the last child of its parent
}

// Node is what a walk has read of a znode.
type Node struct {
	place
	Stat   client.Stat
	Data   []byte // see Scope.WithData
	Denied bool   // the client may not read the children or the data
	NoStat bool   // the client may not read the stat either

	NextIsRead bool // the next visit follows without a wait
}

// Scope says what a walk reads. The zero value is the whole subtree, without data.
type Scope struct {
	Levels   int                    // how many levels to read, including that of the start; 0 for all
	WithData func(path string) bool // chooses the nodes whose data is read; may be nil
}

// Walk calls the function 'visit' for the node at the given path and for everything below it. It visits a node before
// its children, and children in the order of their names. It may leave out nodes that are created or deleted in the meantime.
func Walk(ctx context.Context, c *client.Client, path string, s Scope, visit func(*Node) error) error {
	w := walker{c: c, scope: s}
	if s.Levels != 1 {
		extensions, err := c.Extensions(ctx)
		if err != nil {
			return err
		}
		if extensions.Has(client.ExtListPage) { // otherwise each stat takes a request, and each page fetches the whole list
			w.page = client.PageOptions{Limit: pageChildrenMax, Stats: true}
		}
	}
	return parallel.Walk[part, *Node]{
		DepthFirst: true,
		Read:       func(p part, budget *parallel.Budget) (*Node, []part, error) { return w.read(ctx, p, budget) },
		Visit: func(p part, n *Node, err error) error {
			switch {
			case errors.Is(err, client.ErrNoNode) && (p.Depth > 0 || p.after != ""):
				return nil
			case err != nil:
				return err
			case n != nil:
				return visit(n)
			}
			return p.visitLeaves(visit)
		},
	}.Run(part{place: place{Path: path}})
}

// part is a piece of a walk. Usually that is the node at its place. If 'leaves' or 'after' is set, it is some of that node's children.
type part struct {
	place
	listed *client.Stat // the node's stat, if its parent's page had it

	leaves   []client.Child // consecutive children of which the page has told everything that is in scope
	endsList bool           // no child follows the leaves

	after string // the children after this name, which are not listed yet
}

func (p *part) visitLeaves(visit func(*Node) error) error {
	for i := range p.leaves {
		at := place{zpath.Child(p.Path, p.leaves[i].Name), p.Depth + 1, p.endsList && i == len(p.leaves)-1}
		if err := visit(&Node{place: at, Stat: p.leaves[i].Stat, NextIsRead: i < len(p.leaves)-1}); err != nil {
			return err
		}
	}
	return nil
}

// walker does the reads of one Walk, concurrently.
type walker struct {
	c     *client.Client
	scope Scope
	page  client.PageOptions
}

func (w *walker) needsData(path string) bool {
	return w.scope.WithData != nil && w.scope.WithData(path)
}

// needsChildren reports whether a node at this depth has children that are in scope.
func (w *walker) needsChildren(depth int, stat *client.Stat) bool {
	return depth+1 != w.scope.Levels && stat.NumChildren > 0
}

// read returns the node that a part stands for, if any, and the parts below it.
func (w *walker) read(ctx context.Context, p part, budget *parallel.Budget) (*Node, []part, error) {
	switch {
	case p.leaves != nil:
		return nil, nil, nil
	case p.after != "":
		if err := budget.Reserve(w.pageBytes(p.Path, pageChildrenMax)); err != nil {
			return nil, nil, err
		}
		next := w.page
		next.After = p.after
		page, err := w.c.ListPage(ctx, p.Path, next)
		return nil, w.partsOf(p.place, &page), err
	}
	n := &Node{place: p.place}
	parts, err := w.readNode(ctx, n, p.listed, budget)
	if errors.Is(err, client.ErrNoAuth) {
		err = readDenied(ctx, w.c, n)
	}
	return n, parts, err
}

// readNode fills in a node. Without a stat from its parent's page, it lists the node even if it needs no children, because a
// listing has the stat, and shows on every server whether the client may read the node.
func (w *walker) readNode(ctx context.Context, n *Node, listed *client.Stat, budget *parallel.Budget) (_ []part, err error) {
	withData := w.needsData(n.Path)
	learn := func(stat *client.Stat) error {
		n.Stat = *stat
		bytes := 0
		if withData {
			bytes += int(stat.DataLength)
		}
		if w.needsChildren(n.Depth, stat) {
			bytes += w.pageBytes(n.Path, stat.NumChildren)
		}
		return budget.Reserve(bytes)
	}
	if listed != nil {
		if err := learn(listed); err != nil {
			return nil, err
		}
	}
	var page client.Page
	if listed == nil || w.needsChildren(n.Depth, listed) {
		first := w.page
		if n.Depth+1 == w.scope.Levels {
			first = client.PageOptions{Limit: 1}
		}
		if page, err = w.c.ListPage(ctx, n.Path, first); err != nil {
			return nil, err
		}
		if err := learn(&page.Stat); err != nil {
			return nil, err
		}
	}
	if withData {
		if n.Data, _, err = w.c.Get(ctx, n.Path); err != nil {
			return nil, err
		}
	}
	if n.Depth+1 == w.scope.Levels {
		return nil, nil
	}
	return w.partsOf(n.place, &page), nil
}

// pageBytes estimates the memory for one page of a node with so many children.
func (w *walker) pageBytes(path string, children int32) int {
	if w.page.Stats {
		return withStats * parallel.ListBytes(path, min(children, pageChildrenMax))
	}
	return parallel.ListBytes(path, children)
}

// partsOf returns the parts for a page of a node's children. Leaves share a part, so that they leave the reads of a round to other nodes.
func (w *walker) partsOf(parent place, page *client.Page) (parts []part) {
	leaves := 0 // in the last part
	for i := range page.Children {
		child, last := &page.Children[i], i == len(page.Children)-1 && !page.More
		isLeaf := child.HasStat && !w.needsChildren(parent.Depth+1, &child.Stat)
		if isLeaf && (w.scope.WithData == nil || !w.needsData(zpath.Child(parent.Path, child.Name))) {
			if leaves++; leaves == 1 {
				parts = append(parts, part{place: parent})
			}
			p := &parts[len(parts)-1]
			p.leaves, p.endsList = page.Children[i+1-leaves:i+1], last
			continue
		}
		p := part{place: place{zpath.Child(parent.Path, child.Name), parent.Depth + 1, last}}
		if child.HasStat {
			p.listed = &child.Stat
		}
		parts, leaves = append(parts, p), 0
	}
	if page.More {
		parts = append(parts, part{place: parent, after: page.Children[len(page.Children)-1].Name})
	}
	return parts
}

// readDenied fills in a node that the client may not read. Some servers still return its stat.
func readDenied(ctx context.Context, c *client.Client, n *Node) error {
	stat, exists, err := c.Exists(ctx, n.Path)
	n.Stat, n.Denied, n.NoStat = stat, true, errors.Is(err, client.ErrNoAuth)
	switch {
	case n.NoStat:
		return nil
	case err == nil && !exists:
		return &client.OpError{Op: "exists", Path: n.Path, Err: client.ErrNoNode}
	}
	return err
}
