package engine

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/internal/snapshotrule"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// snapshots is the event loop's state of snapshots.
type snapshots struct {
	writer *snapshotWriter // nil if none is being written

	// covered is the size of the log when the newest snapshot began. A restart replays what was logged since then.
	covered logSize

	// multiSteps counts the steps of the multis that were applied since the start, including those that were replayed at the
	// start.
	multiSteps int64

	// jitter is a random number that shifts the point at which the next snapshot is due. It is 0 from the start of a
	// snapshot until snapshotIfDue chooses the next value.
	jitter int64

	// saved is the size of the tree when the last snapshot began. It is zero before the first one since the start.
	saved snapshotrule.TreeSize

	// countedAt is when snapshotIfQuiet last counted the log's records, and the field 'counted' is how many there were.
	countedAt time.Duration
	counted   int64

	// retryAt is when the next periodic snapshot may begin after one has failed. A snapshot for a follower, or in place
	// of damaged files, cannot wait that long, and has its own back-off in neededRetry.
	retryAt     time.Duration
	neededRetry backoff
	// tooLarge is the size of the tree if its last snapshot did not fit on the disk, and otherwise 0. Once a quarter of
	// that tree is deleted, the next attempt does not wait.
	tooLarge int64

	// failure is the error of the last snapshot; nil if that has succeeded.
	failure error

	// receiveFailures counts the failures to store a snapshot from another server, for the log.
	receiveFailures backoff
}

// snapshotRetry is the wait after a failed snapshot.
const snapshotRetry = time.Minute

// recordsPerStep is how many records take as long to replay as one step of a multi, whose znodes are not prefetched.
const recordsPerStep = 4

// logSize is an amount of log. A multi counts as several Records, according to its steps, but as only one transaction.
type logSize struct {
	disk.LogCounts
	transactions int64
}

// logSizeSinceStart returns how much log a restart would have to replay if no snapshot had been written since this server
// started.
func (e *Engine) logSizeSinceStart() logSize {
	snapshots := &e.snapshots
	snapshots.multiSteps += e.state.Current().TakeMultiOpCount()
	logged := logSize{LogCounts: e.disk.LogCounts()}
	logged.transactions = logged.Records
	logged.Records += recordsPerStep * snapshots.multiSteps
	return logged
}

// snapshotIfDue starts a snapshot if enough was logged since the last one.
func (e *Engine) snapshotIfDue() {
	snapshots := &e.snapshots
	logged := e.logSizeSinceStart()
	if snapshots.writer != nil {
		// A restart also replays what is logged while the snapshot is written, so that must not become too much.
		records := logged.Records - snapshots.writer.covers.Records
		bytes := logged.Bytes - snapshots.writer.covers.Bytes
		if records > snapshotrule.RecordsMax/4 || bytes > snapshotrule.BytesMax/4 {
			snapshots.writer.urgent.Store(true)
		}
		// On a tight disk, the log must not use up its space first.
		if snapshots.writer.reservation > 0 && e.disk.SpaceGauge().SnapshotDue(4*bytes, snapshots.writer.treeBytes) {
			snapshots.writer.urgent.Store(true)
		}
		return
	}
	if snapshots.jitter == 0 {
		snapshots.jitter = 1 + int64(e.opt.Random.IntN(snapshotrule.JitterMax))
	}
	if e.snapshotDue(logged, false) && e.mayRetrySnapshot() {
		e.startSnapshot()
	}
}

// retrySnapshotAfterSpaceFreed ends the wait after a snapshot that did not fit, because space has become free. The log could
// otherwise take it.
func (e *Engine) retrySnapshotAfterSpaceFreed() {
	if snapshots := &e.snapshots; snapshots.tooLarge > 0 {
		snapshots.retryAt = 0
		snapshots.neededRetry.at = 0
		e.snapshotIfDue()
	}
}

func (e *Engine) mayRetrySnapshot() bool {
	snapshots := &e.snapshots
	return e.host.Now() >= snapshots.retryAt || e.state.Current().Tree.Bytes() < snapshots.tooLarge/4*3
}

// failuresToReport is how many snapshots must fail in a row before the server reports that.
const failuresToReport = 2

// retryAndReportFailedSnapshots repeats a failed snapshot even if nothing is written, and publishes whether snapshots keep failing. It does
// neither once no snapshot is due.
func (e *Engine) retryAndReportFailedSnapshots() {
	snapshots := &e.snapshots
	if snapshots.failure == nil || !e.snapshotDue(e.logSizeSinceStart(), false) {
		e.health.snapshotFailure.Store(nil)
		return
	}
	if snapshots.neededRetry.failures >= failuresToReport {
		e.health.snapshotFailure.Store(new(describeSnapshotFailures(snapshots.neededRetry.failures, snapshots.failure)))
	}
	e.snapshotIfDue()
}

// describeSnapshotFailures leaves out the names of files, because anyone may read the result.
func describeSnapshotFailures(count int, last error) string {
	cause := "see its log"
	if failed, ok := errors.AsType[*fs.PathError](last); ok {
		cause = failed.Err.Error()
	}
	return fmt.Sprintf("its last %d snapshots have failed (%s), so its log only grows", count, cause)
}

// snapshotDue reports whether the log since the last snapshot has reached its limit.
func (e *Engine) snapshotDue(logged logSize, quiet bool) bool {
	snapshots := &e.snapshots
	rule := snapshotrule.State{
		Settings:      snapshotrule.LogSize{Records: int64(e.opt.SnapshotRecords), Bytes: e.opt.SnapshotBytes},
		RecordsChosen: e.opt.SnapshotRecordsSet,
		Stretch:       e.opt.SnapshotStretch,
		Saved:         snapshots.saved,
		Current:       e.treeSize(),
		Quiet:         quiet,
		Jitter:        snapshots.jitter,
	}
	replay := snapshotrule.LogSize{Records: logged.Records - snapshots.covered.Records, Bytes: logged.Bytes - snapshots.covered.Bytes}
	if rule.SnapshotDue(replay, logged.transactions-snapshots.covered.transactions) {
		return true
	}
	gauge := e.disk.SpaceGauge()
	return gauge.SnapshotDue(replay.Bytes, e.state.Current().Tree.Bytes()) || e.DiskFull() && gauge.IsSnapshotWorthFreeingLog(replay.Bytes)
}

func (e *Engine) treeSize() snapshotrule.TreeSize {
	t := e.state.Current().Tree
	return snapshotrule.TreeSize{Nodes: int64(t.NodeCount()), Bytes: t.DataBytes()}
}

// A quiet period is a second in which the server logs fewer than quietRecords records. Writes are then hardly batched,
// so each write already costs far more than its share of a snapshot, and an extra snapshot adds little.
const (
	quietPeriod  = time.Second
	quietRecords = 5000
)

// snapshotIfQuiet starts the snapshot of a large tree early if the server has time to spare. Replaying a record takes
// about twice as long as restoring a node, and the early snapshot keeps the log so short that a restart spends no more
// time on the log than on the snapshot (design note "Quiet servers take snapshots early").
func (e *Engine) snapshotIfQuiet() {
	snapshots := &e.snapshots
	elapsed := e.lastTick - snapshots.countedAt
	if elapsed < quietPeriod {
		return
	}
	logged := e.disk.LogCounts().Records
	perSecond := float64(logged-snapshots.counted) / elapsed.Seconds()
	snapshots.countedAt = e.lastTick
	snapshots.counted = logged
	if perSecond >= quietRecords || !e.replica.Core().Serving() {
		return
	}
	if snapshots.writer != nil || snapshots.neededRetry.failures > 0 {
		return // after a failure, only a snapshot that is due is worth another attempt
	}
	if e.snapshotDue(e.logSizeSinceStart(), true) {
		e.startSnapshot()
	}
}

// startSnapshotUnlessBackingOff starts a snapshot for a follower or in place of damaged files, unless one is being written or has just
// failed.
func (e *Engine) startSnapshotUnlessBackingOff() {
	if snapshots := &e.snapshots; snapshots.writer == nil && e.host.Now() >= snapshots.neededRetry.at {
		e.startSnapshot()
	}
}

// startSnapshot takes an exact image of the current state. A worker writes it while the server continues.
func (e *Engine) startSnapshot() {
	if e.state.Current().Zxid == 0 {
		return // records can be logged long before the first one is applied, and until then there is nothing to save
	}
	writer := e.prepareSnapshotWriter()
	if writer.reservation == 0 {
		e.host.Start("snapshot writer", writer)
	} else {
		e.requestSnapshotPreallocation(writer)
	}
}

// restartWaitingSnapshot replaces a snapshot that has waited for a removal by one of the current state.
func (e *Engine) restartWaitingSnapshot() {
	urgent := e.snapshots.writer.urgent.Load()
	writer := e.prepareSnapshotWriter()
	writer.urgent.Store(urgent)
	e.requestSnapshotPreallocation(writer)
}

// prepareSnapshotWriter takes the image, and returns the worker that will write it.
func (e *Engine) prepareSnapshotWriter() *snapshotWriter {
	snapshots := &e.snapshots
	snapshots.jitter = 0
	e.state.Lock()
	t := e.state.Current().Tree
	snapshots.saved = e.treeSize()
	snapshots.writer = &snapshotWriter{
		e:        e,
		snapshot: e.disk.BeginSnapshot(e.state.Current()),
		digest:   t.Digest(),
		began:    e.host.Now(),
		covers:   e.logSizeSinceStart(),

		treeBytes:   t.Bytes(),
		reservation: e.disk.SpaceGauge().SnapshotPreallocationBytes(t.Bytes()),
	}
	e.state.Unlock()
	return snapshots.writer
}

// RecordsSinceSnapshot returns how many records were logged since the newest snapshot began, with a multi counted by its steps.
// The event loop must not step at the same time.
func (e *Engine) RecordsSinceSnapshot() int64 {
	return e.logSizeSinceStart().Records - e.snapshots.covered.Records
}

// onSnapshotWriterDone handles the result of the snapshot writer.
func (e *Engine) onSnapshotWriterDone(z zxid.Zxid, digest uint64, err error) {
	snapshots := &e.snapshots
	writer := snapshots.writer
	snapshots.writer = nil
	snapshots.tooLarge = 0
	snapshots.failure = err
	defer e.log.space.writing.CompareAndSwap(uint64(z), 0)
	if err != nil {
		e.opt.Log.Error().Err(err).Stringer("zxid", z).Msg("could not write a snapshot; the last good one is kept")
		snapshots.retryAt = e.host.Now() + snapshotRetry
		e.ShedIfExhausted(err) // frees file descriptors if the server has run out of them
		snapshots.neededRetry.recordFailure(e.host.Now(), time.Second, snapshotRetry)
		if (vfs.IsDiskFull(err) || errors.Is(err, errLogNeedsSpace)) && e.disk.SpaceGauge().ProtectionEnabled() {
			snapshots.retryAt = snapshots.neededRetry.at // in the meantime, the log takes the space that is left
			snapshots.tooLarge = writer.treeBytes
			e.requestEmergencyPurge()
		}
		e.closeLinksAwaitingNewSnapshot()
		if snapshots.neededRetry.failures > 1 {
			e.stepDownIfSnapshotsFail()
		}
		return
	}
	snapshots.covered = writer.covers
	snapshots.neededRetry = backoff{}
	if o := e.opt.Hooks; o != nil {
		o.SnapshotWritten(z, digest)
	}
	e.opt.Log.Info().Stringer("zxid", z).Msg("snapshot written")
	e.disk.RequestPurge()
	e.log.wake()
	e.advanceSnapshotTransfers(z)
	if writer.reservation > 0 {
		e.snapshotIfDue()
	}
}
