package recipes

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/parallel"
	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Node is a znode in a Cache. Callers must not change Data. Stat is as of the last change of the data.
type Node struct {
	Path string
	Data []byte
	Stat client.Stat
}

// Change is what has happened to a znode in a Cache. For a deletion, Node is the last state that the Cache had.
type Change struct {
	Type client.EventType // EventCreated, EventDataChanged or EventDeleted
	Node
}

// Cache is a copy of a znode and everything below it, in memory. Run keeps it up to date, and any goroutine may read it.
//
// Guarantees: the copy follows the servers, and becomes current again after lost connections and expired sessions.
// During an outage it keeps the last state. It may skip states that follow each other quickly, but never returns to an
// earlier one. It shows the changes of a multi one by one. Znodes that the client may not read are missing from the
// copy. If the top znode is one of them, Run fails.
type Cache struct {
	c     *client.Client
	path  string
	ready chan struct{}
	once  sync.Once

	mu       sync.RWMutex
	nodes    map[string]Node
	children map[string]map[string]bool // paths by parent
}

// NewCache returns an empty cache of the subtree at path, which need not exist.
func NewCache(c *client.Client, path string) *Cache {
	return &Cache{c: c, path: path, ready: make(chan struct{}), nodes: map[string]Node{}, children: map[string]map[string]bool{}}
}

// Ready returns a channel that is closed when Run has read the whole subtree for the first time.
func (cache *Cache) Ready() <-chan struct{} { return cache.ready }

// Get returns a znode and whether it exists.
func (cache *Cache) Get(path string) (Node, bool) {
	cache.mu.RLock()
	defer cache.mu.RUnlock()
	n, ok := cache.nodes[path]
	return n, ok
}

// Children returns the children of a znode, sorted by path.
func (cache *Cache) Children(path string) []Node {
	cache.mu.RLock()
	defer cache.mu.RUnlock()
	var nodes []Node
	for _, p := range slices.Sorted(maps.Keys(cache.children[path])) {
		nodes = append(nodes, cache.nodes[p])
	}
	return nodes
}

// Run fills the cache and keeps it up to date. After every change, and for every znode that it finds at the start, it
// calls the function 'changed', which may be nil. The first call comes once the whole subtree is in the cache. Run returns
// when ctx or the client ends, with the reason. Only one Run may be in progress.
func (cache *Cache) Run(ctx context.Context, changed func(Change)) error {
	if changed == nil {
		changed = func(Change) {}
	}
	return cache.run(ctx, changed, func() error { return nil })
}

// run is Run, but also calls the function 'settled' after each load and each batch of changes. An error of that function ends it.
func (cache *Cache) run(ctx context.Context, changed func(Change), settled func() error) error {
	return retryInNewSession(ctx, cache.c, func(ctx context.Context) error {
		var w *client.Watch
		err := retryWhileUnknown(func() (err error) {
			w, err = cache.c.AddWatchWith(ctx, cache.path, client.Recursive, client.WatchOptions{Replay: true})
			return err
		})
		if err != nil {
			return err
		}
		defer func() { cleanUp(ctx, cache.c, w.Close).awaitBriefly() }()
		for {
			var found []Change // reported afterwards, so that no call sees a half-loaded cache
			err := cache.reload(ctx, func(change Change) { found = append(found, change) })
			for _, change := range found {
				changed(change)
			}
			if err != nil {
				return err
			}
			cache.once.Do(func() { close(cache.ready) })
			if err := cache.follow(ctx, w.Events(), changed, settled); err != nil {
				return err
			}
		}
	})
}

// follow reads each znode that a watch event reports as changed. It returns nil if events were lost, so that the caller
// reloads the subtree.
func (cache *Cache) follow(ctx context.Context, events <-chan client.Event, changed func(Change), settled func() error) error {
	for {
		if err := settled(); err != nil {
			return err
		}
		var paths []string
		for len(paths) == 0 || len(paths) < readBatch && len(events) > 0 {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case e, open := <-events:
				switch {
				case e.Err != nil:
					return e.Err
				case !open || e.Type == client.EventRemoved:
					return &client.OpError{Op: "cache", Path: cache.path, Err: errors.New("the watch has ended")}
				case e.Type == client.EventResync:
					return nil
				}
				if !slices.Contains(paths, e.Path) { // read each path once, because concurrent reads may finish in any order
					paths = append(paths, e.Path)
				}
			}
		}
		if err := cache.refresh(ctx, paths, changed); err != nil {
			return err
		}
	}
}

// reload reads the whole subtree, level by level, and drops the znodes that are no longer in it.
func (cache *Cache) reload(ctx context.Context, changed func(Change)) error {
	var extensions client.Extensions
	err := retryWhileUnknown(func() (err error) {
		extensions, err = cache.c.Extensions(ctx)
		return err
	})
	if err != nil {
		return err
	}
	list := client.PageOptions{Stats: extensions.Has(client.ExtListPage)} // otherwise each stat takes a request
	found := map[string]bool{}
	err = parallel.Walk[cacheEntry, Node]{
		Read: func(e cacheEntry, budget *parallel.Budget) (n Node, children []cacheEntry, err error) {
			err = retryWhileUnknown(func() (err error) {
				n, children, err = cache.load(ctx, e, list, budget)
				return err
			})
			return n, children, err
		},
		Visit: func(e cacheEntry, n Node, err error) error {
			found[e.path] = true
			return cache.store(n, err, changed)
		},
	}.Run(cacheEntry{path: cache.path})
	if err != nil {
		return err
	}
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(cache.nodes))) { // children before their parents
		if !found[path] {
			cache.update(Node{Path: path}, false, changed)
		}
	}
	return nil
}

// cacheEntry is a znode that a reload has found.
type cacheEntry struct {
	path  string
	bytes int // of its data and its list of children; 0 if that is unknown
}

func newCacheEntry(path string, stat *client.Stat) cacheEntry {
	return cacheEntry{path, len(path) + int(stat.DataLength) + parallel.ListBytes(path, stat.NumChildren)}
}

// load reads a znode and lists its children, if both fit into the budget.
func (cache *Cache) load(
	ctx context.Context, e cacheEntry, list client.PageOptions, budget *parallel.Budget,
) (n Node, children []cacheEntry, err error) {
	n.Path = e.path
	if e.bytes == 0 {
		stat, _, err := cache.c.Exists(ctx, e.path)
		if err != nil {
			return n, nil, err
		}
		e = newCacheEntry(e.path, &stat)
	}
	if err := budget.Reserve(e.bytes); err != nil {
		return n, nil, err
	}
	n.Data, n.Stat, err = cache.c.Get(ctx, e.path)
	if err != nil || n.Stat.NumChildren == 0 {
		return n, nil, err
	}
	for listed, err := range cache.c.AllChildren(ctx, e.path, list) {
		switch {
		case err != nil:
			return n, nil, err
		case listed.HasStat:
			children = append(children, newCacheEntry(zpath.Child(e.path, listed.Name), &listed.Stat))
		default:
			children = append(children, cacheEntry{path: zpath.Child(e.path, listed.Name)})
		}
	}
	return n, children, nil
}

// refresh reads the znodes at paths concurrently, and updates the cache in the order of paths. The paths must be
// distinct.
func (cache *Cache) refresh(ctx context.Context, paths []string, changed func(Change)) error {
	nodes, errs := make([]Node, len(paths)), make([]error, len(paths))
	parallel.For(len(paths), readBatch, func(i int) {
		n := &nodes[i]
		n.Path = paths[i]
		n.Data, n.Stat, errs[i] = read(ctx, cache.c, n.Path)
	})
	for i, n := range nodes {
		if err := cache.store(n, errs[i], changed); err != nil {
			return err
		}
	}
	return nil
}

// store updates the cache with the result of a read, or returns the read's error if Run must fail.
func (cache *Cache) store(n Node, err error, changed func(Change)) error {
	isMissing := errors.Is(err, client.ErrNoNode) || errors.Is(err, client.ErrNoAuth) && n.Path != cache.path
	if err != nil && !isMissing {
		return err
	}
	cache.update(n, !isMissing, changed)
	return nil
}

// update stores what a read has found, and reports the difference. Only Run's goroutine changes the maps.
func (cache *Cache) update(n Node, exists bool, changed func(Change)) {
	old, cached := cache.nodes[n.Path]
	parent := wire.Parent(n.Path)
	if cached && (!exists || n.Stat.Czxid != old.Stat.Czxid) {
		cache.mu.Lock()
		delete(cache.nodes, n.Path)
		delete(cache.children[parent], n.Path)
		if len(cache.children[parent]) == 0 {
			delete(cache.children, parent)
		}
		cache.mu.Unlock()
		changed(Change{client.EventDeleted, old})
		cached = false
	}
	if !exists || cached && n.Stat.Mzxid == old.Stat.Mzxid && bytes.Equal(n.Data, old.Data) {
		return
	}
	cache.mu.Lock()
	if cache.children[parent] == nil {
		cache.children[parent] = map[string]bool{}
	}
	cache.nodes[n.Path], cache.children[parent][n.Path] = n, true
	cache.mu.Unlock()
	if cached {
		changed(Change{client.EventDataChanged, n})
	} else {
		changed(Change{client.EventCreated, n})
	}
}
