package sim

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Clients keep their watches for as long as their sessions last, and renew them on each new connection. Like the Java
// client, they ask for the changes since the zxid of their last reply. So a client must get the event for a change
// before any reply with that change's zxid or a later one (rule events-before-zxids).

// watch is a one-shot watch on the data or the children of a znode.
type watch struct {
	path     string
	children bool
	since    zxid.Zxid // the zxid of the reply to the read that set the watch
}

// watchTarget is what a watch observes.
type watchTarget struct {
	path     string
	children bool
}

// changes lists the records that have changed the data or the children of each znode, in order.
type changes map[watchTarget][]zxid.Zxid

// addTransaction records a successful transaction that a server has applied as record z.
func (c changes) addTransaction(z zxid.Zxid, txn *tree.Transaction) {
	for step := range txn.Steps {
		path := string(step.Path)
		switch step.Op {
		case wire.OpSetData:
			c.add(watchTarget{path: path}, z)
		case wire.OpCreate, wire.OpDelete:
			c.add(watchTarget{path: wire.Parent(path), children: true}, z)
		default:
		}
	}
}

func (c changes) add(what watchTarget, z zxid.Zxid) {
	if i, found := slices.BinarySearch(c[what], z); !found {
		c[what] = slices.Insert(c[what], i, z)
	}
}

// firstTrigger returns the first change that fires a watch, or 0 if there is none yet.
func (c changes) firstTrigger(w watch) zxid.Zxid {
	list := c[watchTarget{w.path, w.children}]
	i, _ := slices.BinarySearch(list, w.since+1)
	if i == len(list) {
		return 0
	}
	return list[i]
}

// rememberWatch notes a watch that a read has set. A client has each watch only once.
func (c *client) rememberWatch(w watch) {
	if c.findWatch(w.path) < 0 {
		c.watches = append(c.watches, w)
	}
}

// findWatch returns the index of the watch on path, or -1. No client watches both the data and the children of a znode.
func (c *client) findWatch(path string) int {
	return slices.IndexFunc(c.watches, func(w watch) bool { return w.path == path })
}

// watchSharedZnodes sets watches on znodes that other clients change, too.
func (c *client) watchSharedZnodes() {
	for _, w := range []watch{{path: "/bank-a"}, {path: "/bank-b"}, {path: "/queue", children: true}} {
		op := wire.OpGetData
		if w.children {
			op = wire.OpGetChildren
		}
		c.send(&call{kind: "watch", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
			c.expectOKOr()(q, h, r)
			w.since = zxid.Zxid(h.Zxid)
			c.rememberWatch(w)
		}}, op, encodePathWatchRequest(w.path, true))
	}
}

// renewal is the kind of a call that renews a watch.
const renewal = "setWatches"

// renewWatches sends a packet for each watch, as the Java client does for each 128 KiB of paths.
func (c *client) renewWatches() {
	seen := int64(c.lastZxid)
	for _, w := range c.watches {
		packet := wire.SetWatches{RelativeZxid: seen}
		if w.children {
			packet.Child = wire.NewStrings(w.path)
		} else {
			packet.Data = wire.NewStrings(w.path)
		}
		c.send(&call{kind: renewal, onReply: c.expectOKOr()}, wire.OpSetWatches, packet.Append(nil))
	}
	if c.counterWatch.set {
		packet := wire.SetWatches{RelativeZxid: seen, Persistent: wire.NewStrings("/shared")}
		c.send(&call{kind: renewal, onReply: c.expectOKOr()}, wire.OpSetWatches2, packet.AppendPersistent(nil))
	}
}

// checkNoMissedWatchEvents checks the zxid of the reply to q against the watches that have not fired.
func (c *client) checkNoMissedWatchEvents(z zxid.Zxid, q *call) {
	for _, w := range c.watches {
		if change := c.w.changes.firstTrigger(w); change != 0 && change <= z {
			c.w.fail("client %d gets the reply to a %s as of %s, but has no event for the change of %s in %s (events-before-zxids)",
				c.n, q.kind, z, w.path, change)
		}
	}
}

func (c *client) onWatchEvent(r *wire.Reader) {
	var ev wire.WatcherEvent
	ev.Decode(r)
	path := string(ev.Path)
	if c.counterWatch.set && path == "/shared" {
		c.counterWatch.version++
		return
	}
	i := c.findWatch(path)
	if i < 0 {
		c.w.fail("client %d got an event for %s, which it does not watch", c.n, path)
		return
	}
	c.watches = slices.Delete(c.watches, i, i+1)
}
