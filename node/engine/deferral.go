package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// While a server fsyncs a batch, new writes cannot join that batch, but only the next one
// (design note "Waiting writes form the next batch"). So they do not wake the event loop, but wait for its next step. A
// follower then forwards them in one frame, together with its acknowledgement.

const (
	// deferringRecordsMin is how many records a batch must have for new writes to wait behind it. If writes also waited
	// behind smaller batches, a few clients with one request each would take turns instead of overlapping.
	deferringRecordsMin = 8
	// deferredBytesMax is the size at which waiting writes stop waiting, because a frame of their own is then cheaper
	// than a larger buffer.
	deferredBytesMax = 8 << 10
)

// logProgress is how far a server's disk and its cluster have come with the log.
type logProgress struct {
	last, durable, committed zxid.Zxid
	diskWait                 time.Duration // how long the disk has had work without completing any
}

// defersWrites reports whether new writes may wait for the end of this server's fsync. They never wait if the disk is
// slow, or if the cluster has already committed records that this disk does not have.
func (p logProgress) defersWrites() bool {
	return p.last >= p.durable+deferringRecordsMin && p.durable >= p.committed && p.diskWait < TickEvery
}

// updateWriteDeferral decides whether new writes wake the event loop. It returns true if deferred writes are waiting that
// must now be handled.
func (e *Engine) updateWriteDeferral() (overdue bool) {
	core := e.replica.Core()
	progress := logProgress{
		last:      core.Last(),
		durable:   core.Durable(),
		committed: core.Committed(),
		diskWait:  durationFromMillis(core.DiskWait()),
	}
	return e.inbox.setDeferring(progress.defersWrites())
}

// setDeferring starts or ends the deferral. It returns true if it has ended the deferral with transactions still
// queued. It is possible that nothing else wakes the event loop for them, so the caller must step again.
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
