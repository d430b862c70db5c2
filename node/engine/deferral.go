package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// While a server syncs a batch, new writes can only join the next one
// (design note "Waiting writes form the next batch"). So they do not wake the event loop, but wait
// for its next step. A follower then forwards them in one frame, together with its acknowledgement.

const (
	// deferringRecordsMin is the smallest batch behind which writes wait. A few clients with one request each would take turns.
	deferringRecordsMin = 8
	// deferredBytesMax is the size from which a frame of its own is cheaper than a larger buffer.
	deferredBytesMax = 8 << 10
)

// logProgress is how far a server's disk and its cluster have come with the log.
type logProgress struct {
	last, durable, committed zxid.Zxid
	diskWait                 time.Duration // how long the disk has had work without completing any
}

// defersWrites reports whether new writes may wait for the end of this server's sync. They never wait for a disk that is slow, or
// that the cluster has overtaken.
func (p logProgress) defersWrites() bool {
	return p.last >= p.durable+deferringRecordsMin && p.durable >= p.committed && p.diskWait < TickEvery
}

// updateDeferral decides whether new writes wake the event loop. It reports whether some are waiting that must not wait any longer.
func (e *Engine) updateDeferral() (overdue bool) {
	core := e.replica.Core()
	progress := logProgress{last: core.Last(), durable: core.Durable(), committed: core.Committed(), diskWait: millis(core.DiskWait())}
	return e.inbox.setDeferring(progress.defersWrites())
}

// setDeferring starts or ends the deferral. It returns true if it leaves transactions behind for which nobody may wake the event loop.
func (b *inbox) setDeferring(wanted bool) (overdue bool) {
	if wanted == b.deferring.Load() {
		return false
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	deferring := wanted && len(b.submits) < deferredBytesMax
	b.deferring.Store(deferring)
	return !deferring && len(b.submits) > 0
}
