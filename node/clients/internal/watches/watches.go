// Package watches sets and drops the watches of a connection, within the server's limit for their memory.
//
// Libraries treat an error for a watch as final: a cache or an election that gets one stops until its client
// reconnects. So at the limit, a server refuses a new watch only if its znode does not exist, because nothing else
// bounds the number of such watches. It makes a refused client reconnect when memory is free again. It accepts all
// other watches. If the memory of the watches grows far beyond the limit, it disconnects the clients that have the most
// watches (design note "Refusals suit the client libraries").
//
// Contract. The package locks the registry of watches itself. Unless a method says otherwise, the caller has locked the
// state for reading, and guards the Watcher with the same lock as the connection's identity.Client.
package watches

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/identity"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Limit is the limit for the watches of all connections.
type Limit struct {
	state    *state.Shared
	bytesMax int64 // 0 means no limit
	overflow func()
}

// NewLimit returns a limit. It calls the function 'overflow', with locks held, when the watches exceed the limit by so
// much that clients must be disconnected.
func NewLimit(shared *state.Shared, bytesMax int64, overflow func()) *Limit {
	return &Limit{shared, bytesMax, overflow}
}

// LowWaterBytes returns the memory below which refused watches are accepted again. It is somewhat below the limit,
// because watches that fire free their memory only until they are set again.
func (l *Limit) LowWaterBytes() int64 { return l.bytesMax - l.bytesMax/16 }

// IsFarExceededBy reports whether watches of this size are so far beyond their limit that clients must be disconnected. It
// tolerates 50 % more than the limit, for the clients that move here when another server fails.
func (l *Limit) IsFarExceededBy(bytes int64) bool {
	return l.bytesMax > 0 && bytes > l.bytesMax+l.bytesMax/2
}

// Watcher is the owner of one connection's watches.
type Watcher struct {
	limit *Limit
	id    tree.WatcherID
	who   *identity.Client

	// peak is the most memory that the connection's watches have used. The connection may always use that much again,
	// because clients set a watch again after it has fired.
	peak int64
	// borrowed is the number of bytes by which the connection has raised its peak while the server's watches were at
	// their limit. Add resets it once they are below Limit.LowWaterBytes. It is at most borrowedBytesMax.
	borrowed int64
}

// borrowedBytesMax is enough for the recipes that a client starts while the watches are at their limit: about 25 watches.
const borrowedBytesMax = 4 << 10

// NewWatcher returns the watcher of a connection.
func NewWatcher(limit *Limit, id tree.WatcherID, who *identity.Client) Watcher {
	return Watcher{limit: limit, id: id, who: who}
}

// PeakBytes returns the most memory that its watches have taken.
func (w *Watcher) PeakBytes() int64 { return w.peak }

// Add sets the watch that a read asks for. It returns false if the watch is refused.
func (w *Watcher) Add(res *tree.ReadResult) (added bool) {
	limit := w.limit
	limit.state.Watches.Lock()
	defer limit.state.Watches.Unlock()
	registry := limit.state.Current().Watches
	if registry.Admits(w.id, res.Watch, res.Path, limit.bytesMax) {
		if registry.Bytes() < limit.LowWaterBytes() {
			w.borrowed = 0
		}
	} else if res.Err == wire.ErrNoNode {
		_, own := registry.Of(w.id)
		beyondPeak := max(0, own+tree.WatchBytes(len(res.Path))-w.peak)
		if w.borrowed+beyondPeak > borrowedBytesMax {
			w.who.LogRefusal(clientlog.WatchesFull, clientlog.Details{Limit: limit.bytesMax})
			return false
		}
		w.borrowed += beyondPeak
	}
	registry.Add(w.id, res.Watch, res.Path)
	w.updateMemoryUsage(registry)
	return true
}

// HandleRequest executes an operation on watches, and appends the body of its reply to dst. Events that a setWatches triggers
// go to sink.
func (w *Watcher) HandleRequest(op wire.OpCode, body []byte, sink tree.EventSink, dst []byte) ([]byte, wire.ErrorCode) {
	shared := w.limit.state
	shared.Watches.Lock()
	defer shared.Watches.Unlock()
	current := shared.Current()
	dst, code := current.Tree.WatchRequest(current.Watches, w.id, op, body, sink, dst)
	w.updateMemoryUsage(current.Watches)
	return dst, code
}

// RestoreWatches sets the watches that another connection of the session had, and returns the events that these watches have
// missed since.
func (w *Watcher) RestoreWatches(req *wire.SetWatches) *tree.MissedEvents {
	shared := w.limit.state
	shared.Watches.Lock()
	defer shared.Watches.Unlock()
	current := shared.Current()
	missed := current.Tree.ContinueWatches(current.Watches, w.id, req)
	w.updateMemoryUsage(current.Watches)
	return missed
}

// updateMemoryUsage updates peak and checks for an overflow. Call it after each change of the watches, with the registry locked.
func (w *Watcher) updateMemoryUsage(registry *tree.WatchRegistry) {
	_, own := registry.Of(w.id)
	w.peak = max(w.peak, own)
	if w.limit.IsFarExceededBy(registry.Bytes()) {
		w.limit.overflow()
	}
}

// renewalBytesFree is how much memory the watches of one setWatches may need without being checked against the limit.
// Every request of a Java client stays below it.
const renewalBytesFree = 4 << 20

// SetWatchesExceedsLimit reports whether a setWatches would add so many watches that its client would be disconnected for them
// anyway. The watches of a single request can need several times as much memory as the limit allows.
func (w *Watcher) SetWatchesExceedsLimit(op wire.OpCode, body []byte) bool {
	var req wire.SetWatches
	r := wire.NewReader(body)
	if op == wire.OpSetWatches {
		req.Decode(&r)
	} else {
		req.DecodePersistent(&r)
	}
	count := req.Data.Len() + req.Exist.Len() + req.Child.Len() + req.Persistent.Len() + req.Recursive.Len()
	bytes := int64(count)*tree.WatchBytes(0) + int64(len(body))
	if !r.OK() || bytes <= renewalBytesFree {
		return false
	}
	shared := w.limit.state
	shared.Watches.Lock()
	used := shared.Current().Watches.Bytes()
	shared.Watches.Unlock()
	// Compare the larger of the two sizes, not their sum, because other clients may already watch the same paths.
	if !w.limit.IsFarExceededBy(max(used, bytes)) {
		return false
	}
	w.who.LogRefusal(clientlog.RenewalTooLarge, clientlog.Details{Size: bytes, Limit: w.limit.bytesMax})
	return true
}

// DropAll removes the watches of a connection that has ended. The caller holds no lock. DropAll works in small batches
// and releases its locks between them, so that other clients need not wait until a million watches are removed.
func (w *Watcher) DropAll() {
	shared := w.limit.state
	for more := true; more; {
		shared.RLock()
		shared.Watches.Lock()
		more = shared.Current().Watches.RemoveSome(w.id)
		shared.Watches.Unlock()
		shared.RUnlock()
	}
}
