package shell

import (
	"context"
	"errors"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
)

// resync reads all nodes and shows how they differ from what has been shown. A node that the client
// may not read keeps its last state.
func (w *watcher) resync(ctx context.Context) error {
	var found []*remote.Node
	err := w.sh.retryForever(ctx, func() (err error) {
		found, err = w.list(ctx)
		return err
	})
	if err != nil {
		return err
	}
	exist := make(map[string]bool, len(found))
	var changed []*remote.Node
	for _, n := range found {
		exist[n.Path] = true
		previous, known := w.nodes[n.Path]
		// Test for equality, not for order, because a restore can give a node lower zxids than it had.
		// A server that was reset gives out the same zxids again, so the time must agree too.
		unchanged := known && previous.mzxid == n.Stat.Mzxid && previous.czxid == n.Stat.Czxid && previous.mtime == n.Stat.Mtime
		if !unchanged && !n.Denied {
			changed = append(changed, n)
		}
	}
	var gone []string
	for path := range w.nodes {
		if !exist[path] {
			gone = append(gone, path)
		}
	}
	slices.Sort(gone)
	for _, path := range slices.Backward(gone) { // children before their parents
		delete(w.nodes, path)
		if err := w.show(change{Change: "deleted", Path: path}); err != nil {
			return err
		}
	}
	return parallel.Walk[*remote.Node, value]{
		Read: func(n *remote.Node, budget *parallel.Budget) (value, []*remote.Node, error) {
			if err := budget.Reserve(int(n.Stat.DataLength)); err != nil {
				return value{}, nil, err
			}
			return w.sh.readValue(ctx, n.Path), nil, nil
		},
		Visit: func(n *remote.Node, now value, _ error) error { return w.compare(n, now) },
	}.Run(changed...)
}

// list returns the watched nodes, and notes which of them the client may not read.
func (w *watcher) list(ctx context.Context) (found []*remote.Node, _ error) {
	clear(w.denied)
	w.sh.unreadable = wording.Paths{}
	visit := func(n *remote.Node) error {
		if w.leavesOut(n.Path) {
			return nil
		}
		found = append(found, n)
		if n.Denied {
			w.denied[n.Path] = true
			w.sh.skipUnreadable(n.Path)
		}
		return nil
	}
	walk := func(root string) error {
		if err := remote.Walk(ctx, w.sh.client, root, scopeOf(w.recursive), visit); !errors.Is(err, client.ErrNoNode) {
			return err
		}
		return nil
	}
	if err := walk(w.path); err != nil || len(w.denied) == 0 {
		return found, err
	}
	// The children of an unreadable node cannot be listed, but the watcher can read those that it already knows.
	for _, path := range slices.Sorted(maps.Keys(w.nodes)) {
		if path == w.path || !w.denied[zpath.ParentOrRoot(path)] {
			continue
		}
		if err := walk(path); err != nil {
			return nil, err
		}
	}
	return found, nil
}

// compare shows how a node has changed since it was shown.
func (w *watcher) compare(n *remote.Node, now value) error {
	previous, known := w.nodes[n.Path]
	deleted := errors.Is(now.err, client.ErrNoNode)
	switch {
	case errors.Is(now.err, client.ErrNoAuth):
		w.denied[n.Path] = true
		w.sh.skipUnreadable(n.Path)
		return nil
	case deleted:
		now.stat = n.Stat
	case now.err != nil:
		return now.err
	}
	recreated := known && previous.czxid != now.stat.Czxid
	if recreated {
		delete(w.nodes, n.Path)
		if err := w.show(change{Change: "deleted", Path: n.Path}); err != nil {
			return err
		}
	}
	// The node was deleted after the listing found it. Later watch events report what happened to it.
	if deleted {
		return nil
	}
	w.nodes[n.Path] = nodeState{
		czxid:   now.stat.Czxid,
		mzxid:   now.stat.Mzxid,
		mtime:   now.stat.Mtime,
		version: now.stat.Version,
		listed:  true,
	}
	c := change{Change: "changed", Path: n.Path, Zxid: zxidText(now.stat.Mzxid), Version: &now.stat.Version}
	c.Data, c.read = dataValue(now.data), &now
	if !known || recreated {
		c.Change = "created"
	} else {
		c.Missed = max(0, now.stat.Version-previous.version-1)
	}
	return w.show(c)
}
