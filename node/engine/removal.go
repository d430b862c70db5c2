package engine

import (
	"errors"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

// The log writer removes the oldest snapshot and its log in two steps. In between, a worker reads the snapshot that stays. That
// takes seconds for a large tree, and a log that waited for it would cost the server its leadership. So the log goes on, by up to one
// segment. A flood could otherwise take the space of the next snapshot in that time.

// After a failed removal, the next one waits for removalRetryMin, and twice as long after each further failure. In the meantime
// the disk counts as full.
const (
	removalRetryMin = time.Second
	removalRetryMax = 10 * time.Second
)

// snapshotVerifier is the worker that reads the snapshot which a removal leaves.
type snapshotVerifier struct {
	e       *Engine
	removal diskspace.Purge
	ended   atomic.Bool // the log writer owns the removal again

	// Only the log writer uses these:
	loggedBytesMax int64 // what Disk.LogCounts may reach before the removal has ended
	segmentWaits   bool  // the log's next segment needs the space
}

func (v *snapshotVerifier) Step() worker.Next {
	if v.e.stopping.Load() {
		v.removal.Abandon()
	} else if !v.removal.Verify() {
		return worker.Next{State: worker.Again}
	}
	v.ended.Store(true)
	v.e.log.wake()
	return worker.Next{State: worker.Done}
}

func (w *logWriter) isPurging() bool { return w.verifier != nil }

// mustWaitForPurge reports whether the waiting records must wait for the end of the running removal.
func (w *logWriter) mustWaitForPurge() bool {
	if !w.isPurging() {
		return false
	}
	_, bytes := countRecordsAndBytes(w.ops)
	return w.e.disk.LogCounts().Bytes+int64(bytes) > w.verifier.loggedBytesMax
}

// beginEmergencyPurge starts a removal, unless one is running. It returns false if nothing can be removed now.
func (w *logWriter) beginEmergencyPurge() bool {
	if w.isPurging() {
		return true
	}
	if w.e.stopping.Load() || w.e.host.Now() < w.removalRetry.at {
		return false
	}
	removal, err := w.e.disk.BeginPurgeOfOldest()
	if err != nil {
		w.onPurgeFailed(err)
	}
	if removal == nil {
		return false
	}
	w.verifier = &snapshotVerifier{
		e:              w.e,
		removal:        removal,
		loggedBytesMax: w.e.disk.LogCounts().Bytes + w.e.disk.SpaceGauge().SegmentBytes(),
	}
	w.e.host.Start("snapshot verifier", w.verifier)
	return true
}

// finishPurgeIfVerified removes the files if the verifier has ended, and reports whether it has ended.
func (w *logWriter) finishPurgeIfVerified() bool {
	if !w.isPurging() || !w.verifier.ended.Load() {
		return false
	}
	e := w.e
	base, removed, err := w.verifier.removal.Finish()
	w.verifier = nil
	if base != 0 {
		e.Post(func() { e.replica.Core().Rebased(base) })
	}
	if removed {
		e.opt.Log.Warn().EmbedObject(diagnosis.DiskLow).Stringer("log_after", base).Str("setting", "snapshots_kept").
			Msg("the disk is full, so the oldest snapshot or log was removed, although the settings would keep it")
		e.Post(e.retrySnapshotAfterSpaceFreed)
	}
	if err != nil {
		w.onPurgeFailed(err)
	} else {
		w.removalRetry = backoff{}
	}
	w.retryAt = 0
	return true
}

func (w *logWriter) onPurgeFailed(err error) {
	w.removalRetry.recordFailure(w.e.host.Now(), removalRetryMin, removalRetryMax)
	if errors.Is(err, disk.ErrTwoHistories) {
		w.e.opt.Fail(fatalDiskError(err))
	} else if w.removalRetry.shouldLogFailure() {
		w.e.opt.Log.Warn().Err(err).Msg("the disk is full, and old files could not be removed")
	}
}

// removeUnusedFile frees space that needs no removal, and reports whether there was any.
func (w *logWriter) removeUnusedFile() bool {
	dropped := w.e.disk.RemoveOneUnusedFile()
	if dropped {
		w.e.Post(w.e.retrySnapshotAfterSpaceFreed)
	}
	return dropped
}

// removeUnusedFileIfDiskShared ends no transfer for a log on a disk of its own. The log has used up its own spare files by the time it
// lacks space.
func (w *logWriter) removeUnusedFileIfDiskShared() bool {
	return w.e.disk.SpaceGauge().SharesDisk() && w.removeUnusedFile()
}
