package engine

import (
	"errors"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// A small disk stops the growth of the tree, and not the cluster: the leader keeps the tree small enough, and each server
// gives up outdated files when an allocation fails (design note "A small disk stops growth"). Only the log writer removes
// these files. It also allocates the file of a snapshot on a tight disk, so that the log cannot take the freed space first.

// roomRequests are what other goroutines ask of the log writer.
type roomRequests struct {
	// snapshot is a writer that the log writer starts, once it has tried to reserve the space for its file.
	snapshot atomic.Pointer[snapshotWriter]
	// transferBytes is the size of a snapshot that this server could not receive; 0 for none.
	transferBytes atomic.Int64
	// removal is set after the file of a snapshot has outgrown the disk.
	removal atomic.Bool

	// writing is the zxid of the snapshot that is being written, until the event loop has decided about the next one; 0 for
	// none.
	writing atomic.Uint64
	// logStarves is set while records wait for space, and there is nothing left to remove.
	logStarves atomic.Bool
}

// limitTreeByDisks keeps the tree so small that the disks of a quorum can carry it. Followers know the limit too, because
// they explain refusals to operators, reconnect refused clients, and may lead next.
func (e *Engine) limitTreeByDisks() {
	var limit int64
	if room := e.disk.Room(); room.Protects() {
		limit = e.replica.Election().QuorumTreeRoom(room.TreeBytesMax())
	}
	e.replica.SetDiskLimit(limit)
	e.state.DiskLimit().Set(limit)
}

// askForRoomToReceive lets the log writer make room for the sender's next attempt, if err is a lack of space. Any goroutine
// may call it.
func (e *Engine) askForRoomToReceive(size int64, err error) {
	if vfs.LacksSpace(err) && e.disk.Room().Protects() {
		e.log.room.transferBytes.Store(size)
		e.log.wake()
	}
}

// serveRoomRequest handles one request, and reports whether there was any.
func (w *logWriter) serveRoomRequest() bool {
	room := &w.room
	switch {
	case room.snapshot.Load() != nil:
		writer := room.snapshot.Swap(nil)
		// The reservation is only an estimate, so the snapshot may succeed without it. It reports any other error itself.
		w.makeRoomFor(func() error { return writer.snapshot.Reserve(writer.reservation) })
		room.logStarves.Store(false)
		w.e.host.Start("snapshot writer", writer)
	case room.transferBytes.Load() != 0:
		size := room.transferBytes.Swap(0)
		w.makeRoomFor(func() error { return w.e.disk.CanReceive(size) })
	case room.removal.Load():
		room.removal.Store(false)
		if !w.removeOldest() {
			w.e.disk.DropSpare()
		}
	default:
		return false
	}
	return true
}

// makeRoomFor removes files until the allocation of a snapshot's file succeeds, or there are none left to remove.
func (w *logWriter) makeRoomFor(allocate func() error) {
	for !w.e.stopping.Load() && vfs.LacksSpace(allocate()) {
		if !w.e.disk.DropSpare() && !w.removeOldest() {
			return
		}
	}
}

// yieldsToNextSnapshot reports whether a snapshot has just been completed, and the event loop has not yet decided whether
// the next one is due. That one has the first claim to the space of the outdated files: without it, the log could fill the
// disk for good.
func (w *logWriter) yieldsToNextSnapshot() bool {
	writing := w.room.writing.Load()
	return writing != 0 && writing == uint64(w.e.disk.NewestSnapshot()) || w.room.snapshot.Load() != nil
}

// removeOldest gives up the oldest snapshot and its log after an allocation has failed, and reports whether it could.
func (w *logWriter) removeOldest() bool {
	e := w.e
	base, removed, err := e.disk.MakeRoom()
	if removed {
		e.opt.Log.Warn().EmbedObject(diagnosis.DiskLow).Stringer("log_after", base).Str("setting", "snapshots_kept").
			Msg("the disk is full, so the oldest snapshot or log was removed, although the settings would keep it")
	}
	if base != 0 {
		e.Post(func() { e.replica.Core().Rebased(base) })
	}
	switch {
	case err == nil:
		w.removalFailures = backoff{}
	case errors.Is(err, disk.ErrTwoHistories):
		e.opt.Fail(stopReason(err))
	default:
		w.removalFailures.failures++
		if w.removalFailures.worthLogging() {
			e.opt.Log.Warn().Err(err).Msg("the disk is full, and old files could not be removed")
		}
	}
	return removed
}
