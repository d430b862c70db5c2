package engine

import (
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// snapshotSink takes a snapshot that the leader sends.
type snapshotSink struct {
	e        *Engine
	id       zab.LinkID
	size     int64
	receiver *snapshot.Receiver
}

// SnapshotBegin implements peer.Handler.
func (e *Engine) SnapshotBegin(id zab.LinkID, z zxid.Zxid, size int64) (peer.SnapshotSink, error) {
	receiver, err := e.disk.NewSnapshotReceiver(z, size)
	if err != nil {
		e.requestSpaceForIncomingSnapshot(size, err)
		return nil, e.handleSnapshotReceiveError(err)
	}
	e.Post(func() { e.disconnectHeldClients(holdEndBySnapshot) }) // the clients need not wait for the whole transfer
	return &snapshotSink{e: e, id: id, size: size, receiver: receiver}, nil
}

func (s *snapshotSink) Write(p []byte) (int, error) {
	n, err := s.receiver.Write(p)
	s.e.requestSpaceForIncomingSnapshot(s.size, err)
	return n, s.e.handleSnapshotReceiveError(err)
}

// Finish verifies the file and adds it to this server's snapshots, unless it lacks this server's writes. The
// state in memory is replaced once the log has been emptied.
func (s *snapshotSink) Finish() error {
	arrived, received, err := s.e.disk.ReadReceivedSnapshot(s.receiver)
	if err != nil {
		s.Abort()
		return s.e.handleSnapshotReceiveError(err)
	}
	if s.e.snapshotLacksAppliedWrites(arrived) {
		s.Abort()
		refused := zab.Snapshot{Zxid: received.Zxid, Spans: received.Spans}
		s.e.Post(func() { s.e.replica.Core().SnapshotReceived(s.id, refused) })
		return nil
	}
	if err := s.e.disk.StoreReceivedSnapshot(s.receiver); err != nil {
		return s.e.handleSnapshotReceiveError(err)
	}
	s.e.Post(func() {
		s.e.traceSnapshot(s.e.serverOfLink[s.id], s.e.opt.Self.ID, arrived.Zxid)
		accepted := s.e.replica.Core().SnapshotReceived(s.id, received)
		if accepted {
			s.e.disk.StageReceivedSnapshot(s.id, arrived)
		}
	})
	return nil
}

// Resume implements peer.ResumableSink.
func (s *snapshotSink) Resume(id zab.LinkID) { s.id = id }

func (s *snapshotSink) Abort() { _ = s.receiver.Abort() }

// handleSnapshotReceiveError logs why this server could not store a snapshot, and returns err, which may be nil. The sender slows
// down its attempts. Any goroutine may call it.
func (e *Engine) handleSnapshotReceiveError(err error) error {
	if err == nil {
		return nil
	}
	e.ShedIfExhausted(err)
	e.space.snapshot.Store(vfs.IsDiskFull(err))
	e.Post(func() {
		failures := &e.snapshots.receiveFailures
		failures.failures++
		if failures.shouldLogFailure() {
			e.opt.Log.Error().Err(err).Int("failures", failures.failures).Msg("could not store a snapshot from another server")
		}
	})
	return err
}

// installSnapshot replaces the state in memory by a received snapshot, after the log was emptied for it.
func (e *Engine) installSnapshot(link zab.LinkID, seq uint64) {
	e.disconnectHeldClients(holdEndBySnapshot)
	arrived := e.disk.TakeStagedSnapshot(link)
	e.state.Lock()
	arrived.Watches = e.state.Current().Watches
	arrived.ZooKeeper = e.state.Current().ZooKeeper
	arrived.Results = e.state.Current().Results
	arrived.Results.Clear(arrived.Zxid)
	_, historyBytes := e.state.Current().Tree.KeptEventBytes()
	arrived.Tree.KeepEvents(historyBytes)
	e.replica.Core().Persisted(seq)
	e.replica.InstallSnapshot(arrived)
	e.state.Replace(arrived)
	e.state.Unlock()
	e.snapshots.covered = e.logSizeSinceStart()
	e.snapshots.receiveFailures = backoff{}
	e.space.snapshot.Store(false)
	e.opt.Log.Info().Stringer("zxid", arrived.Zxid).Int("znodes", arrived.Tree.NodeCount()).
		Msg("snapshot from the leader installed")
	if o := e.opt.Hooks; o != nil {
		o.Installed()
	}
}

// StagedSnapshot returns the snapshot that was received on a link and waits to be installed.
func (e *Engine) StagedSnapshot(link zab.LinkID) *replica.State { return e.disk.StagedSnapshot(link) }
