package sim

import (
	"errors"
	"fmt"
	"io/fs"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Ready implements engine.Hooks. A server observes its own engine on behalf of the checker.

func (s *server) Ready(rd *replica.Ready) {
	s.w.check.checkPersistOps(s, rd.Persist)
	for i := range rd.Events {
		s.w.check.onCoreEvent(s, &rd.Events[i])
	}
	s.w.check.checkIfCommitAdvanced(s)
	s.w.check.interruptOnBarrier(s, rd.Send)
	if len(rd.SendSnapshot) > 0 {
		s.w.check.snapshotSentAt = s.w.sched.now
	}
}

func (s *server) Applied(before zxid.Zxid) {
	s.w.check.checkApplied(s, before)
	records := int64(1)
	if now := s.state.Applied(); now.Epoch() == before.Epoch() {
		records = int64(now - before)
	}
	s.loop.busyUntil = max(s.loop.busyUntil, s.w.sched.now) + records*s.w.params.applyUs
}

func (s *server) Durable(seq uint64) { s.history.markDurableThrough(seq) }

func (s *server) Installed() { s.w.check.checkInstalledSnapshot(s) }

func (s *server) RoundEnded() { s.w.check.checkStep(s) }

// SnapshotWritten implements engine.Hooks. It reads the snapshot back, which must be exactly the
// state as of its record (rule exact-snapshots).
func (s *server) SnapshotWritten(z zxid.Zxid, digest uint64) {
	ch := s.w.check
	written, err := disk.ReadSnapshotState(vfs.FS(s.fs), "/data/snap", fmt.Sprintf("snapshot.%016x", uint64(z)), tree.OneByOne)
	keptMin := snapshotsKept
	if s.w.params.smallDisks.watched {
		keptMin = 1
	}
	switch {
	case s.damaged, errors.Is(err, fs.ErrNotExist) && s.countSnapshotsAfter(z) >= keptMin:
	case !ch.contains(s.history.durable, entry{z, ch.chains[z]}):
		ch.w.fail("server %d has a snapshot of %s, but its log lacks that record, and ends with %s (exact-snapshots)",
			s.id, z, s.history.durable.last().zxid)
	case err != nil:
		ch.w.fail("server %d: snapshot %s: %v", s.id, z, err)
	case written.Tree.Format3() && !s.disk.Identity().Format3:
		ch.w.fail("server %d has snapshot %s in format 3, but has not marked its directory", s.id, z)
	case written.Tree.Digest() != digest || written.Zxid != z:
		ch.w.fail("server %d: snapshot %s is not the state as of its record (exact-snapshots)", s.id, z)
	case ch.digests[z] != 0 && ch.digests[z] != digest:
		ch.w.fail("server %d: snapshot %s differs from the state of other servers (exact-snapshots)", s.id, z)
	}
}

// countSnapshotsAfter returns how many snapshots the disk has that are newer than z.
func (s *server) countSnapshotsAfter(z zxid.Zxid) (n int) {
	all, err := snapshot.List(s.fs, "/data/snap")
	if err != nil {
		s.w.fail("server %d: list of snapshots: %v", s.id, err)
	}
	for _, info := range all {
		if info.Zxid > z {
			n++
		}
	}
	return n
}

// recordingClients is a clients.Service that also records when each session was last reported as
// alive.
type recordingClients struct {
	*clients.Service
	s *server
}

func (h recordingClients) SweepTimeouts(every time.Duration) []uint64 {
	sessions := h.Service.SweepTimeouts(every)
	for _, id := range sessions {
		h.s.touchedAt[id] = h.s.w.sched.now
		if h.s.core().Role() == zab.Leading {
			h.s.w.check.noteSessionActive(id)
		}
	}
	h.s.w.check.checkLeaseStartsNotTooLate(h.s)
	h.s.w.check.checkActiveSessionsReported(h.s)
	h.s.w.check.checkPausedAreReported(h.s)
	return sessions
}

func (h recordingClients) DisconnectExpiringLeases(interval time.Duration) {
	h.Service.DisconnectExpiringLeases(interval)
	h.s.w.check.checkLeaseStartsNotTooLate(h.s)
}

func (h recordingClients) SessionMoved(session uint64, owner zxid.ServerID, number uint64) {
	h.s.w.check.noteSidecarAttach(h.s, session, request{owner, tree.RequestConnection(number)})
	h.s.w.check.reportedAt[session] = h.s.w.sched.now
	h.Service.SessionMoved(session, owner, number)
}

func (h recordingClients) Reply(request uint64, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	if res.Failed() {
		h.s.w.check.needsNoReply[z] = true
	}
	h.Service.Reply(request, z, txn, res)
}

func (h recordingClients) OnWriteApplied(txn *tree.Transaction, res *tree.Result) {
	// Copies of servers are ignored, because they can commit records that the original cluster drops.
	if !h.s.isCopy {
		h.s.w.changes.addTransaction(h.s.state.Current().Zxid, txn)
	}
	h.s.w.check.noteSidecarWrite(h.s, txn, res)
	h.Service.OnWriteApplied(txn, res)
}

// checkExpiredSessionWasSilent checks that a leader does not expire a session that was reported as alive a moment ago,
// even if the leader itself was paused before.
func (w *World) checkExpiredSessionWasSilent(s *server, session uint64) {
	w.checkNoEarlyExpiry(s, session)
	at, ok := s.touchedAt[session]
	if !ok || !s.serving() {
		return
	}
	stored, _ := s.state.Current().Tree.Session(session)
	if ago := w.sched.now - at; float64(ago) < 0.94*float64(stored.TimeoutMs)*1000 {
		w.fail("leader %d expires session %x, which was alive %.3f s ago (sleep-is-not-silence)",
			s.id, session, float64(ago)/1e6)
	}
}
