package client

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// WatchMode says which events a Watch delivers.
type WatchMode = wire.AddWatchMode

// The modes of AddWatch. A persistent watch reports changes of the znode and of its
// list of children. A recursive watch reports creations, deletions and changes of data
// for the znode and everything below it.
const (
	Persistent = wire.WatchPersistent
	Recursive  = wire.WatchRecursive
)

// WatcherType says which watches RemoveWatches removes.
type WatcherType = wire.WatcherType

// The types of watches. ZooKeeper before 3.9 does not know the last two.
const (
	WatcherChildren   = wire.WatcherChildren
	WatcherData       = wire.WatcherData
	WatcherAny        = wire.WatcherAny
	WatcherPersistent = wire.WatcherPersistent
	WatcherRecursive  = wire.WatcherPersistentRecursive
)

// Watch delivers events until it is closed.
type Watch struct {
	c      *Client
	intent watchIntent
}

// Events returns the channel of events. Close, RemoveWatches and the end of the
// client close it.
func (w *Watch) Events() <-chan Event { return w.intent.sink.events }

// GetW is Get, plus a watch for the next change of the znode. The channel receives
// one event and is then closed.
func (c *Client) GetW(ctx context.Context, path string) ([]byte, Stat, <-chan Event, error) {
	w := &watchIntent{kind: watchData}
	data, stat, err := c.get(ctx, path, w)
	return data, stat, w.channel(err), err
}

// ExistsW is Exists, plus a watch for the next change of the znode, including its
// creation.
func (c *Client) ExistsW(ctx context.Context, path string) (Stat, bool, <-chan Event, error) {
	w := &watchIntent{kind: watchExist}
	stat, ok, err := c.exists(ctx, path, w)
	return stat, ok, w.channel(err), err
}

// ChildrenW is Children, plus a watch for the next creation or deletion of a child,
// or the deletion of the znode itself.
func (c *Client) ChildrenW(ctx context.Context, path string) ([]string, Stat, <-chan Event, error) {
	w := &watchIntent{kind: watchChild}
	names, stat, err := c.children(ctx, path, w)
	return names, stat, w.channel(err), err
}

// StopWatch ends a watch that GetW, ExistsW or ChildrenW has set on path, and closes its channel. Without it, a watch that
// is no longer needed takes memory here and on the server until the znode changes. It does not wait for the server, and does
// nothing if the watch has ended.
func (c *Client) StopWatch(path string, events <-chan Event) {
	full := c.chrooted(path)
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, kind := range []watchKind{watchData, watchExist, watchChild} {
		sinks := c.watches.tables[kind][full]
		if i := slices.IndexFunc(sinks, func(s *sink) bool { return s.events == events }); i >= 0 {
			c.watches.drop(kind, full, sinks[i])
			c.removeIfUnused(full)
		}
	}
}

// removeIfUnused removes the server's watches on a path, unless this client still has a watch there or has sent a
// request that sets one. The removal is sent before the queued requests, so it cannot undo a watch that one of them
// sets. The caller holds c.mu.
func (c *Client) removeIfUnused(path string) {
	setsWatch := func(req *request) bool { return req.watch != nil && req.watch.path == path }
	if c.conn == nil || c.watchCount(path) > 0 || slices.ContainsFunc(c.sent.items[c.sent.head:], setsWatch) {
		return
	}
	req := c.newRequest(wire.OpRemoveWatches)
	req.frame = (&wire.PathModeRequest{Path: []byte(path), Mode: int32(WatcherAny)}).Append(req.frame)
	c.urgent = append(c.urgent, c.finishFrame(req))
	c.wakeWriter()
}

func (w *watchIntent) channel(err error) <-chan Event {
	if err != nil || w.sink == nil {
		return nil
	}
	return w.sink.events
}

// AddWatch watches path until the Watch is closed. The znode need not exist.
func (c *Client) AddWatch(ctx context.Context, path string, mode WatchMode) (*Watch, error) {
	return c.AddWatchWith(ctx, path, mode, WatchOptions{})
}

// WatchOptions are the options of AddWatchWith.
type WatchOptions struct {
	// Replay asks for the events that the watch misses while the client reconnects. The watch then delivers every event
	// exactly once and in order, and delivers EventResync where it cannot. Even with Replay, EventResync follows a
	// reconnect if the session has expired, if the server no longer has the missed events (ZooKeeper never has them),
	// if the server has access rules, or if the paths of all the client's watches take more than 128 KiB. Up to 32 MiB
	// of replayed events wait for the program, in addition to Options.WatchEventsMax.
	Replay bool
}

// AddWatchWith is AddWatch with options.
func (c *Client) AddWatchWith(ctx context.Context, path string, mode WatchMode, o WatchOptions) (*Watch, error) {
	if err := c.enterWatchGate(ctx); err != nil {
		return nil, &OpError{"addWatch", path, err}
	}
	defer func() { <-c.watchGate }()
	full, err := c.full("addWatch", path)
	if err != nil {
		return nil, err
	}
	w := &Watch{c: c, intent: watchIntent{kind: watchPersistent, path: full, sink: newSink(path, c.opt.WatchEventsMax)}}
	w.intent.sink.replays = o.Replay
	if mode == Recursive {
		w.intent.kind = watchRecursive
	}
	req := c.newRequest(wire.OpAddWatch)
	req.frame = (&wire.PathModeRequest{Path: []byte(full), Mode: int32(mode)}).Append(req.frame)
	req.watch = &w.intent
	if err = c.doAndReport(ctx, "addWatch", path, req); err != nil {
		return nil, &OpError{"addWatch", path, err}
	}
	return w, nil
}

// enterWatchGate serializes changes of persistent watches. Otherwise the removal of a
// path's last watch could overtake, and undo, the addition of the next one.
func (c *Client) enterWatchGate(ctx context.Context) error {
	select {
	case c.watchGate <- struct{}{}:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// Close ends the watch and closes its channel, whatever the server answers, and even if ctx has ended. The watch is
// removed on the server if it was the last one of its kind on the path.
func (w *Watch) Close(ctx context.Context) error {
	c, intent := w.c, &w.intent
	c.mu.Lock()
	ended := intent.sink.ended
	c.watches.drop(intent.kind, intent.path, intent.sink)
	c.mu.Unlock()
	if ended {
		return nil
	}
	// Ignore any pin in ctx. A watch survives the renewal of its session, so it belongs to the current one.
	err := w.removeIfLast(c.unpin(ctx))
	if err == nil {
		return nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	// Try again without waiting for the reply. That works even if ctx has ended.
	c.removeIfUnused(intent.path)
	return &OpError{"removeWatches", intent.sink.path, err}
}

// removeIfLast removes a closed watch on the server, unless the client has another one of its
// kind on the path.
func (w *Watch) removeIfLast(ctx context.Context) error {
	c, intent := w.c, &w.intent
	if err := c.enterWatchGate(ctx); err != nil {
		return err
	}
	defer func() { <-c.watchGate }()
	c.mu.Lock()
	others := len(c.watches.tables[intent.kind][intent.path]) > 0
	noWatchesLeft := c.watchCount(intent.path) == 0
	c.mu.Unlock()
	if others {
		return nil
	}
	watcherType := WatcherPersistent
	if intent.kind == watchRecursive {
		watcherType = WatcherRecursive
	}
	err := c.removeOnServer(ctx, intent.path, watcherType)
	if errors.Is(err, ErrMarshalling) { // ZooKeeper 3.8 can only remove all watches on a path
		err = nil
		if noWatchesLeft {
			err = c.removeOnServer(ctx, intent.path, WatcherAny)
		}
	}
	switch {
	case err == nil, errors.Is(err, ErrNoWatcher), errors.Is(err, ErrConnectionLoss), errors.Is(err, ErrClosed),
		errors.Is(err, ErrSessionExpired):
		// The server no longer has the watch. If the connection was lost, the server dropped the watch with it.
		return nil
	}
	return err
}

// watchCount returns how many watches of any kind the client has on path. The caller holds c.mu.
func (c *Client) watchCount(path string) (n int) {
	for k := range c.watches.tables {
		n += len(c.watches.tables[k][path])
	}
	return n
}

func (c *Client) removeOnServer(ctx context.Context, path string, t WatcherType) error {
	req := c.newRequest(wire.OpRemoveWatches)
	req.frame = (&wire.PathModeRequest{Path: []byte(path), Mode: int32(t)}).Append(req.frame)
	return c.doAndReport(ctx, "removeWatches", c.stripChroot(path), req)
}

// RemoveWatches removes all watches of a type on path. Each one receives EventRemoved
// and ends. If there are none, RemoveWatches returns ErrNoWatcher.
func (c *Client) RemoveWatches(ctx context.Context, path string, t WatcherType) error {
	full, err := c.full("removeWatches", path)
	if err != nil {
		return err
	}
	kinds := map[WatcherType][]watchKind{
		WatcherChildren:   {watchChild},
		WatcherData:       {watchData, watchExist},
		WatcherPersistent: {watchPersistent},
		WatcherRecursive:  {watchRecursive},
		WatcherAny: {watchData, watchExist, watchChild, watchPersistent,
			watchRecursive},
	}[t]
	if kinds == nil {
		return &OpError{"removeWatches", path, ErrBadArguments}
	}
	if err = c.enterWatchGate(ctx); err != nil {
		return &OpError{"removeWatches", path, err}
	}
	defer func() { <-c.watchGate }()
	if err = c.removeOnServer(ctx, full, t); err != nil {
		return &OpError{"removeWatches", path, err}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, k := range kinds {
		c.watches.remove(k, full, &Event{Type: EventRemoved, Zxid: -1})
	}
	return nil
}

// full checks path and returns it with the chroot, as the server knows it.
func (c *Client) full(op, path string) (string, error) {
	if wire.CheckPath(path) != wire.OK {
		return "", &OpError{op, path, errPath}
	}
	return c.chrooted(path), nil
}

func (c *Client) chrooted(path string) string {
	if c.opt.Chroot != "" && path == "/" {
		return c.opt.Chroot
	}
	return c.opt.Chroot + path
}

// stripChroot removes the chroot from a path. It leaves paths outside the chroot alone,
// such as that of the configuration znode.
func (c *Client) stripChroot(path string) string {
	rest, inside := strings.CutPrefix(path, c.opt.Chroot)
	switch {
	case !inside:
		return path
	case rest == "":
		return "/"
	case rest[0] != '/':
		return path
	}
	return rest
}

func sorted(names wire.Strings) []string {
	list := make([]string, 0, max(0, names.Len()))
	for name := range names.All {
		list = append(list, string(name))
	}
	slices.Sort(list)
	return list
}
