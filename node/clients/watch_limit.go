package clients

import (
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Libraries take an error for a watch as final: a cache or an election that gets one stops until its client reconnects. So at the
// limit, a server refuses only what has no other bound, ever more watches on znodes that do not exist, and it makes that client
// reconnect when memory is free again. For all other watches, it disconnects the largest watchers (decision 32).

// watchUse tracks how much of the memory for watches a connection has used. Conn.mu guards it.
type watchUse struct {
	// peak is the most that its watches have taken. It may always return to that, because watches that fire are set again.
	peak int64
	// borrowed is by how much it has raised peak since the watches were last below their limit; at most watchBytesBorrowed.
	borrowed int64
}

// watchBytesBorrowed is enough for the recipes that a client starts while the watches are at their limit: about 25 watches.
const watchBytesBorrowed = 4 << 10

// addWatch registers the watch of a read, or reports that it is refused. The state is locked, and mu is held.
func (c *Conn) addWatch(res *tree.ReadResult) (added bool) {
	c.s.state.Watches.Lock()
	defer c.s.state.Watches.Unlock()
	watches := c.s.state.Current().Watches
	id := tree.WatcherID(c.id)
	if watches.Admits(id, res.Watch, res.Path, c.s.opt.WatchesBytesMax) {
		if watches.Bytes() < c.s.watchesResumeBytes() {
			c.watching.borrowed = 0
		}
	} else if res.Err == wire.ErrNoNode {
		_, own := watches.Of(id)
		beyondPeak := max(0, own+tree.WatchBytes(len(res.Path))-c.watching.peak)
		if c.watching.borrowed+beyondPeak > watchBytesBorrowed {
			c.reconnectBelow(PartWatches, c.s.watchesResumeBytes())
			c.refuseGrowth(PartWatches, c.s.opt.WatchesBytesMax)
			return false
		}
		c.watching.borrowed += beyondPeak
	}
	watches.Add(id, res.Watch, res.Path)
	c.countWatches()
	return true
}

// refuseRenewal closes the connection if a request would add so many watches that its client would be disconnected for them anyway. One
// request can be several times the limit. The state is locked, and mu is held.
func (c *Conn) refuseRenewal(r *request) (refused bool) {
	if !renewsWatches(r.op) || len(r.body) <= c.s.thresholds.manyWatches {
		return false
	}
	var req wire.SetWatches
	body := wire.NewReader(r.body)
	if r.op == wire.OpSetWatches {
		req.Decode(&body)
	} else {
		req.DecodePersistent(&body)
	}
	count := req.Data.Len() + req.Exist.Len() + req.Child.Len() + req.Persistent.Len() + req.Recursive.Len()
	bytes := int64(count)*tree.WatchBytes(0) + int64(len(r.body))
	c.s.state.Watches.Lock()
	used := c.s.state.Current().Watches.Bytes()
	c.s.state.Watches.Unlock()
	limit := c.s.opt.WatchesBytesMax
	if !body.OK() || bytes <= renewalBytesFree || !c.s.watchesOverflow(used+bytes) {
		return false
	}
	c.s.Counters.GrowthRefused[PartWatches].Add(1)
	c.s.refused("a client was disconnected, because the watches that it renews would be far beyond their memory limit",
		refusal{client: c.remote, size: bytes, limit: limit, setting: PartWatches.setting(), metric: "growth_refused"})
	c.closeWhenSent()
	return true
}

// countWatches must be called when the connection's watches change. It asks the shedder to close connections if there are far
// too many watches. The watches are locked, and mu is held.
func (c *Conn) countWatches() {
	watches := c.s.state.Current().Watches
	_, own := watches.Of(tree.WatcherID(c.id))
	c.watching.peak = max(c.watching.peak, own)
	if c.s.watchesOverflow(watches.Bytes()) {
		c.s.shedder.request()
	}
}

// watchesResumeBytes returns the bytes below which watches are accepted again. The gap to the limit keeps the watches that fire from
// counting as freed memory.
func (s *Service) watchesResumeBytes() int64 { return s.opt.WatchesBytesMax - s.opt.WatchesBytesMax/16 }

// watchesOverflow reports whether the watches are so far beyond their limit that clients must leave. The margin leaves space
// for the clients that move here when another server fails.
func (s *Service) watchesOverflow(bytes int64) bool {
	limit := s.opt.WatchesBytesMax
	return limit > 0 && bytes > limit+limit/2
}

// shedWatches closes the connections with the most watches until the others may keep theirs. Their sessions continue.
func (s *Service) shedWatches() {
	bytes := s.Memory()[PartWatches].Bytes
	if !s.watchesOverflow(bytes) {
		return
	}
	for _, w := range s.watchers() {
		if !s.watchesOverflow(bytes) {
			return
		}
		bytes -= w.bytes
		w.mu.Lock()
		if w.stage != closed {
			s.Counters.GrowthRefused[PartWatches].Add(1)
			s.refused("a client was disconnected, because the watches are far beyond their memory limit and it had the most",
				refusal{client: w.remote, size: w.bytes, limit: s.opt.WatchesBytesMax,
					setting: PartWatches.setting(), metric: "growth_refused"})
			w.abortLocked()
		}
		w.mu.Unlock()
	}
}

// renewalBytesFree is the memory up to which the watches of a request are added without a check. They may take much less than
// estimated, if other clients watch the same paths. Java clients stay below it with each of their requests.
const renewalBytesFree = 4 << 20
