package engine

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// A small disk stops the growth of the tree, and not the cluster: the leader keeps the tree small enough, and each server
// gives up outdated files when an allocation fails (design note "A small disk stops growth"). Only the log writer removes
// these files. It also allocates the file of a snapshot on a tight disk, so that the log cannot take the freed space first.

// spaceRequests are what other goroutines ask of the log writer.
type spaceRequests struct {
	// snapshot is a writer that the log writer starts, once it has tried to reserve the space for its file.
	snapshot atomic.Pointer[snapshotWriter]
	// transferBytes is the size of a snapshot that this server could not receive; 0 for none.
	transferBytes atomic.Int64
	// removal is set after the file of a snapshot has outgrown the disk, and if the audit log needs space.
	removal atomic.Bool

	// writing is the zxid of the snapshot that is being written, until the event loop has decided about the next one; 0 for
	// none.
	writing atomic.Uint64
	// logWaitsForSpace is set while records wait for space, and there is nothing left to remove.
	logWaitsForSpace atomic.Bool
}

// updateDiskBasedTreeLimit keeps the tree so small that the disks of a quorum can carry it. Followers know the limit too, because
// they explain refusals to operators, reconnect refused clients, and may lead next.
func (e *Engine) updateDiskBasedTreeLimit() {
	var limit int64
	if gauge := e.disk.SpaceGauge(); gauge.ProtectionEnabled() {
		limit = e.replica.Election().QuorumTreeRoom(gauge.EnforcedTreeLimitBytes())
	}
	e.replica.SetDiskBasedTreeLimit(limit)
	e.state.DiskLimit().Set(limit)
	e.state.DiskLimit().SetFilledByOthers(e.disk.SpaceGauge().IsFilledByOthers(e.state.Current().Tree.Bytes()))
}

// requestSpaceForIncomingSnapshot lets the log writer make space for the sender's next attempt, if err is a lack of space. Any goroutine
// may call it.
func (e *Engine) requestSpaceForIncomingSnapshot(size int64, err error) {
	if vfs.IsDiskFull(err) && e.disk.SpaceGauge().ProtectionEnabled() {
		e.log.space.transferBytes.Store(size)
		e.log.wake()
	}
}

// requestSnapshotPreallocation lets the log writer allocate the file of a snapshot, and then start its writer.
func (e *Engine) requestSnapshotPreallocation(writer *snapshotWriter) {
	e.log.space.snapshot.Store(writer)
	e.log.space.writing.Store(uint64(writer.snapshot.Zxid()))
	e.log.wake()
}

// requestEmergencyPurge lets the log writer free some space, if there is anything that it can give up.
func (e *Engine) requestEmergencyPurge() {
	e.log.space.removal.Store(true)
	e.log.wake()
}

// serveSpaceRequests does the next piece of work for the requests, and reports whether there was any.
func (w *logWriter) serveSpaceRequests() bool {
	if w.finishPurgeIfVerified() {
		if w.placeholder != nil {
			w.e.Post(w.e.restartWaitingSnapshot)
		}
		return true
	}
	if writer := w.space.snapshot.Swap(nil); writer != nil {
		w.preallocateAndStartSnapshot(writer)
		return true
	}
	if w.isPurging() || w.placeholder != nil {
		return false
	}
	if size := w.space.transferBytes.Swap(0); size != 0 {
		if w.allocateFreeingSpace(func() error { return w.e.disk.CheckSpaceForSnapshot(size) }) {
			w.space.transferBytes.CompareAndSwap(0, size)
		}
		return true
	}
	if w.space.removal.Swap(false) {
		if !w.removeUnusedFile() {
			w.beginEmergencyPurge()
		}
		return true
	}
	return false
}

// preallocateAndStartSnapshot allocates the file of a snapshot, and starts its writer. The reservation is only an estimate, so the snapshot
// may succeed without it. It reports any other error itself.
//
// If a removal must come first, the file only keeps its space, and a new snapshot takes its place afterwards. This one would not
// cover the log that is written in the meantime, and in a flood that log can take the space of all later snapshots.
func (w *logWriter) preallocateAndStartSnapshot(writer *snapshotWriter) {
	w.releasePlaceholderFile()
	if w.allocateFreeingSpace(func() error { return writer.snapshot.Preallocate(writer.reservation) }) {
		writer.releaseImage()
		w.placeholder = writer.snapshot
		return
	}
	w.space.logWaitsForSpace.Store(false)
	w.e.host.Start("snapshot writer", writer)
}

func (w *logWriter) releasePlaceholderFile() {
	if w.placeholder != nil {
		_ = w.placeholder.Abort() // if the file stays, the next start removes it
		w.placeholder = nil
	}
}

// awaitsSnapshotRestart reports whether a removal has freed space for a snapshot that the event loop is about to begin.
func (w *logWriter) awaitsSnapshotRestart() bool { return w.placeholder != nil && !w.isPurging() }

// allocateFreeingSpace frees space until an allocation succeeds, or until nothing is left to free. It returns true if the caller should
// try again after the removal that is now running.
func (w *logWriter) allocateFreeingSpace(allocate func() error) (wait bool) {
	for !w.e.stopping.Load() && vfs.IsDiskFull(allocate()) {
		if !w.removeUnusedFile() {
			return w.beginEmergencyPurge()
		}
	}
	return false
}

// mustLeaveSpaceForSnapshot reports whether a snapshot waits for its space, or whether one has just been completed, and the event
// loop has not yet decided whether the next one is due. That one has the first claim to the space of the outdated files: without
// it, the log could fill the disk for good.
func (w *logWriter) mustLeaveSpaceForSnapshot() bool {
	writing := w.space.writing.Load()
	justCompleted := writing != 0 && writing == uint64(w.e.disk.NewestSnapshotIfIntact())
	return justCompleted || w.space.snapshot.Load() != nil || w.placeholder != nil
}
