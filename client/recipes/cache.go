package recipes

import (
	"bytes"
	"context"
	"errors"
	"maps"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/client"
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
// calls the function 'changed', which may be nil. Run returns when ctx or the client ends, with the reason. Only one
// Run may be in progress.
func (cache *Cache) Run(ctx context.Context, changed func(Change)) error {
	if changed == nil {
		changed = func(Change) {}
	}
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
			if err := cache.reload(ctx, changed); err != nil {
				return err
			}
			cache.once.Do(func() { close(cache.ready) })
			if err := cache.follow(ctx, w.Events(), changed); err != nil {
				return err
			}
		}
	})
}

// follow reads each znode that a watch event reports as changed. It returns nil if events were lost, so that the caller
// reloads the subtree.
func (cache *Cache) follow(ctx context.Context, events <-chan client.Event, changed func(Change)) error {
	for {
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
		if _, err := cache.refresh(ctx, paths, false, changed); err != nil {
			return err
		}
	}
}

// reload reads the whole subtree, level by level, and drops the znodes that are no longer in it.
func (cache *Cache) reload(ctx context.Context, changed func(Change)) error {
	found := map[string]bool{}
	for todo := []string{cache.path}; len(todo) > 0; {
		batch := todo[:min(len(todo), readBatch)]
		childPaths, err := cache.refresh(ctx, batch, true, changed)
		if err != nil {
			return err
		}
		for _, path := range batch {
			found[path] = true
		}
		todo = append(todo[len(batch):], childPaths...)
	}
	for _, path := range slices.Backward(slices.Sorted(maps.Keys(cache.nodes))) { // children before their parents
		if !found[path] {
			cache.update(Node{Path: path}, false, changed)
		}
	}
	return nil
}

// refresh reads the znodes at paths concurrently, and updates the cache in the order of paths. The paths must be
// distinct. With listChildren, it returns the paths of their children.
func (cache *Cache) refresh(ctx context.Context, paths []string, listChildren bool, changed func(Change)) (childPaths []string, err error) {
	nodes, names, errs := make([]Node, len(paths)), make([][]string, len(paths)), make([]error, len(paths))
	var all sync.WaitGroup
	for i, path := range paths {
		all.Go(func() {
			n := &nodes[i]
			n.Path = path
			n.Data, n.Stat, errs[i] = read(ctx, cache.c, path)
			if errs[i] == nil && listChildren && n.Stat.NumChildren > 0 {
				names[i], errs[i] = children(ctx, cache.c, path)
			}
		})
	}
	all.Wait()
	for i, err := range errs {
		if err != nil && !errors.Is(err, client.ErrNoNode) && (!errors.Is(err, client.ErrNoAuth) || paths[i] == cache.path) {
			return nil, err
		}
		cache.update(nodes[i], err == nil, changed)
		for _, name := range names[i] {
			childPaths = append(childPaths, child(paths[i], name))
		}
	}
	return childPaths, nil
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
