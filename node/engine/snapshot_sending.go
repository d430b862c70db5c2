package engine

import (
	"io"
	"slices"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// snapshotTransfers is the event loop's state of the snapshots that other servers need.
type snapshotTransfers struct {
	waiting              []snapshotRecipient
	checking             bool                  // the newest snapshot is being checked for damage before it is sent
	leadershipTransferAt time.Duration         // when this leader may next transfer its leadership because it cannot write a snapshot
	awaits               func(zab.LinkID) bool // zab.Core.AwaitsSnapshot
	opened               openedSnapshots
}

// snapshotRecipient is a link that waits for a snapshot. Pings keep it open in the meantime.
type snapshotRecipient struct {
	link   zab.LinkID
	server zxid.ServerID
}

const (
	// After a failed transfer, the next one to that server waits for transferRetryMin. The wait doubles with each
	// further failure, up to transferRetryMax.
	transferRetryMin = 100 * time.Millisecond
	transferRetryMax = 10 * time.Second
	// leadershipTransferEvery limits how often a leader transfers its leadership because it cannot write a snapshot.
	// Its successor may fail too.
	leadershipTransferEvery = 5 * time.Minute
)

// queueSnapshotTransfer sends a snapshot on a link, as soon as there is an undamaged one that is recent enough for the log to
// continue from it.
func (e *Engine) queueSnapshotTransfer(id zab.LinkID) {
	e.sending.waiting = append(e.sending.waiting, snapshotRecipient{id, e.serverOfLink[id]})
	e.advanceSnapshotTransfers(0)
}

// advanceSnapshotTransfers takes the next step for the links that wait for a snapshot: it starts a worker that writes, checks or
// opens a snapshot. The argument is a snapshot that was just written or read without errors, or 0. Any other snapshot
// is checked first, because a server that receives a damaged one could only ask for it again.
func (e *Engine) advanceSnapshotTransfers(verified zxid.Zxid) {
	sending := &e.sending
	now := e.host.Now()
	sending.waiting = slices.DeleteFunc(sending.waiting, func(r snapshotRecipient) bool { return !sending.awaits(r.link) })
	due := func(r snapshotRecipient) bool { return now >= e.snapshotTransferBackoff(r.server).at }
	if !slices.ContainsFunc(sending.waiting, due) {
		return
	}
	z := e.disk.NewestSnapshotIfIntact()
	ready := func(r snapshotRecipient) bool { return due(r) && e.isSnapshotRecentEnough(z, r) }
	if !slices.ContainsFunc(sending.waiting, ready) {
		e.startSnapshotUnlessBackingOff()
		if e.snapshots.writer != nil {
			e.snapshots.writer.urgent.Store(true)
		}
		return
	}
	if z != verified {
		e.verifySnapshotBeforeSending(z)
		return
	}
	for _, r := range sending.waiting {
		if ready(r) {
			e.host.Start("snapshot opener", &snapshotOpener{e, r})
		}
	}
	sending.waiting = slices.DeleteFunc(sending.waiting, ready)
}

// isSnapshotRecentEnough reports whether the snapshot z is recent enough for a recipient. It returns false if z is 0, which means that
// there is no snapshot.
func (e *Engine) isSnapshotRecentEnough(z zxid.Zxid, r snapshotRecipient) bool {
	return z != 0 && z >= e.replica.Core().OldestSnapshotFor(r.link)
}

// verifySnapshotBeforeSending reads a snapshot to find damage, unless such a check is running, and then serves the recipients.
func (e *Engine) verifySnapshotBeforeSending(z zxid.Zxid) {
	if e.sending.checking {
		return
	}
	e.sending.checking = true
	done := func(int64) {
		e.sending.checking = false
		e.scrubAndRepair()
		e.advanceSnapshotTransfers(z)
	}
	e.host.Start("scrubber", &scrubber{e: e, scrub: e.disk.ScrubSnapshot(z), done: done})
}

// snapshotOpener is the worker that opens the newest snapshot for a recipient. The event loop does not do that itself,
// because opening a file may block.
type snapshotOpener struct {
	e  *Engine
	to snapshotRecipient
}

func (w *snapshotOpener) Step() worker.Next {
	e := w.e
	z, raw, err := e.disk.OpenNewestSnapshot()
	if err != nil {
		e.ShedIfExhausted(err)
		e.Post(func() {
			e.onSnapshotTransferEnded(w.to.server, err)
			e.sending.waiting = append(e.sending.waiting, w.to)
		})
		return worker.Next{State: worker.Done}
	}
	added := e.sending.opened.add(raw)
	if !added {
		_ = raw.Close() // it was only read
		return worker.Next{State: worker.Done}
	}
	e.Post(func() {
		e.sending.opened.remove(raw)
		e.startSnapshotTransfer(w.to, z, raw)
	})
	return worker.Next{State: worker.Done}
}

// openedSnapshots owns the files that a snapshotOpener has opened until the event loop takes them, because the loop may
// end before it does. There is at most one file for each link. Any goroutine may use it.
type openedSnapshots struct {
	mu        sync.Mutex
	files     []*snapshot.Raw
	loopEnded bool
}

// add returns false if the event loop has ended. The caller must then close the file.
func (o *openedSnapshots) add(file *snapshot.Raw) bool {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.loopEnded {
		return false
	}
	o.files = append(o.files, file)
	return true
}

func (o *openedSnapshots) remove(file *snapshot.Raw) {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.files = slices.DeleteFunc(o.files, func(f *snapshot.Raw) bool { return f == file })
}

// takeAllAndRefuseMore returns the files that the event loop will never take, and refuses further ones.
func (o *openedSnapshots) takeAllAndRefuseMore() []*snapshot.Raw {
	o.mu.Lock()
	defer o.mu.Unlock()
	o.loopEnded = true
	files := o.files
	o.files = nil
	return files
}

// startSnapshotTransfer begins to send an open snapshot. While the file was being opened, the link may have stopped waiting, or the
// log may have been trimmed past the snapshot. Then advanceSnapshotTransfers decides again.
func (e *Engine) startSnapshotTransfer(r snapshotRecipient, z zxid.Zxid, raw *snapshot.Raw) {
	if !e.sending.awaits(r.link) || !e.isSnapshotRecentEnough(z, r) {
		e.closeInBackground(raw)
		e.sending.waiting = append(e.sending.waiting, r)
		return
	}
	e.traceSnapshot(e.opt.Self.ID, r.server, z)
	e.peers.SendSnapshot(r.link, z, raw, raw.Size, func(err error) {
		_ = raw.Close() // this runs on a goroutine of the transport, so it cannot block the event loop
		e.Post(func() { e.onSnapshotTransferEnded(r.server, err) })
	})
	e.replica.Core().SnapshotSent(r.link, z)
}

// closeInBackground closes a file on a worker of its own, because closing a file may block.
func (e *Engine) closeInBackground(file io.Closer) { e.host.Start("snapshot closer", closer{file}) }

type closer struct{ file io.Closer }

func (w closer) Step() worker.Next {
	_ = w.file.Close() // it was only read
	return worker.Next{State: worker.Done}
}

// snapshotTransferBackoff returns when a server may get a snapshot again.
func (e *Engine) snapshotTransferBackoff(to zxid.ServerID) backoff {
	var t roster.SnapshotRetry
	e.members.roster.withLock(func(r *roster.Roster) { t = r.SnapshotRetryFor(to) })
	return backoff{failures: t.Failures, at: time.Duration(t.Next)}
}

func (e *Engine) setSnapshotTransferBackoff(to zxid.ServerID, next backoff) {
	t := roster.SnapshotRetry{Failures: next.failures, Next: roster.Nanos(next.at)}
	e.members.roster.withLock(func(r *roster.Roster) { r.SetSnapshotRetry(to, t) })
}

func (e *Engine) onSnapshotTransferEnded(to zxid.ServerID, err error) {
	if err == nil {
		e.setSnapshotTransferBackoff(to, backoff{})
		return
	}
	next := e.snapshotTransferBackoff(to)
	next.recordFailure(e.host.Now(), transferRetryMin, transferRetryMax)
	e.setSnapshotTransferBackoff(to, next)
	if next.shouldLogFailure() {
		e.opt.Log.Warn().Err(err).Uint32("server", uint32(to)).Int("failures", next.failures).
			Msg("a snapshot was not sent to its end; if that goes on, see the other server's log")
	}
}

// stepDownIfSnapshotsFail lets another server lead if followers wait for a snapshot that this server keeps
// failing to write.
func (e *Engine) stepDownIfSnapshotsFail() {
	sending := &e.sending
	now := e.host.Now()
	if len(sending.waiting) == 0 || now < sending.leadershipTransferAt {
		return
	}
	offered := e.replica.Core().HandOver(0, "this server cannot write the snapshot that a follower needs")
	if offered {
		sending.leadershipTransferAt = now + leadershipTransferEvery
	}
}
