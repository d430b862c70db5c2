package engine

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// snapshots is the event loop's state of snapshots.
type snapshots struct {
	writer   *snapshotWriter // nil if none is being written
	jitter   int             // random number of extra records, so that servers do not take snapshots at the same time
	covered  disk.Logged     // what the log had when the newest snapshot began
	nodes    int64           // number of nodes when the last one began; 0 before the first one since the start
	data     int64           // their bytes of data
	retryAt  time.Duration
	needed   retry // of snapshots that cannot wait until retryAt
	received retry // of snapshots from other servers
}

// A snapshot of a large tree is expensive, so it waits for more records. But a restart replays about a million records in a
// second, or a gigabyte, and must not take long whatever the size of the tree.
const (
	// nodeCostBytes is the number of log bytes that cost as much as writing one node to a snapshot, with a safety
	// factor of two.
	nodeCostBytes    = 512
	replayRecordsMax = 2_000_000
	replayBytesMax   = 2 << 30
)

// snapshotRetry is the wait after a failed snapshot.
const snapshotRetry = time.Minute

// considerSnapshot starts a snapshot if enough was logged since the last one.
func (e *Engine) considerSnapshot() {
	s, logged := &e.snapshots, e.disk.Logged()
	if s.writer != nil {
		if logged.Records-s.writer.covers.Records > replayRecordsMax/4 || logged.Bytes-s.writer.covers.Bytes > replayBytesMax/4 {
			s.writer.urgent.Store(true) // a restart replays what is logged in the meantime, too
		}
		return
	}
	if e.host.Now() < s.retryAt {
		return
	}
	if s.jitter == 0 {
		s.jitter = 1 + e.opt.Random.IntN(e.opt.SnapshotRecords/2+1)
	}
	// The cost of a snapshot grows with the tree. To keep the cost per write constant, a large tree waits for
	// twice as many records as it has nodes, or for half as many bytes as it has, plus a share for each node.
	// The tree's size at the last snapshot counts, because a tree that grows with every record would
	// otherwise never reach the limit.
	recordsMin := max(int64(e.opt.SnapshotRecords/2+s.jitter), min(2*s.nodes, replayRecordsMax))
	bytesMin := max(e.opt.SnapshotBytes, min(s.data/2+s.nodes*nodeCostBytes, replayBytesMax))
	if logged.Records-s.covered.Records >= recordsMin || logged.Bytes-s.covered.Bytes >= bytesMin {
		e.startSnapshot()
	}
}

// needSnapshot starts a snapshot for a follower or in place of damaged files, unless one is being written or has just failed.
func (e *Engine) needSnapshot() {
	if s := &e.snapshots; s.writer == nil && e.host.Now() >= s.needed.at {
		e.startSnapshot()
	}
}

// startSnapshot takes an exact image of the current state. A worker writes it while the server continues.
func (e *Engine) startSnapshot() {
	s := &e.snapshots
	s.jitter = 0
	e.state.Lock()
	t := e.state.Current().Tree
	s.nodes, s.data = int64(t.NodeCount()), t.DataBytes()
	s.writer = &snapshotWriter{e: e, snapshot: e.disk.BeginSnapshot(e.state.Current()),
		digest: t.Digest(), began: e.host.Now(), covers: e.disk.Logged()}
	e.state.Unlock()
	e.host.Start("snapshot writer", s.writer)
}

// Uncovered returns how many records the newest snapshot lacks. The event loop must not step at the same time.
func (e *Engine) Uncovered() int64 { return e.disk.Logged().Records - e.snapshots.covered.Records }

func (e *Engine) snapshotDone(z zxid.Zxid, digest uint64, err error) {
	s := &e.snapshots
	covers := s.writer.covers
	s.writer = nil
	if err != nil {
		e.opt.Log.Error().Err(err).Stringer("zxid", z).Msg("could not write a snapshot; the last good one is kept")
		s.retryAt = e.host.Now() + snapshotRetry
		e.Lack(err)
		if s.needed.failed(e.host.Now(), time.Second, snapshotRetry); s.needed.failures > 1 {
			e.leaveRecipients()
		}
		return
	}
	s.covered, s.needed = covers, retry{}
	if o := e.opt.Observer; o != nil {
		o.SnapshotWritten(z, digest)
	}
	e.opt.Log.Info().Stringer("zxid", z).Msg("snapshot written")
	e.disk.AskTrim()
	e.log.wake()
	e.serveRecipients(z)
}

// snapshotSink takes a snapshot that the leader sends.
type snapshotSink struct {
	e  *Engine
	id zab.LinkID
	r  *snapshot.Receiver
}

// SnapshotBegin implements peer.Handler.
func (e *Engine) SnapshotBegin(id zab.LinkID, z zxid.Zxid, size int64) (peer.SnapshotSink, error) {
	r, err := e.disk.Receive(z, size)
	if err != nil {
		return nil, e.receiveFailed(err)
	}
	e.Post(func() { e.endHold(holdEndBySnapshot) }) // they need not wait for all of it
	return &snapshotSink{e: e, id: id, r: r}, nil
}

func (s *snapshotSink) Write(p []byte) (int, error) {
	n, err := s.r.Write(p)
	return n, s.e.receiveFailed(err)
}

// Finish verifies the file and adds it to this server's snapshots. The state in memory is replaced once the
// log has been emptied.
func (s *snapshotSink) Finish() error {
	a, received, err := s.e.disk.FinishReceiving(s.r)
	if err != nil {
		return s.e.receiveFailed(err)
	}
	s.e.Post(func() {
		s.e.traceSnapshot(s.e.linked[s.id], s.e.opt.Self.ID, a.Zxid)
		if s.e.replica.Core().SnapshotReceived(s.id, received) {
			s.e.disk.Offer(s.id, a)
		}
	})
	return nil
}

// Resume implements peer.ResumableSink.
func (s *snapshotSink) Resume(id zab.LinkID) { s.id = id }

func (s *snapshotSink) Abort() { _ = s.r.Abort() }

// install replaces the state in memory by a received snapshot, after the log was emptied for it.
func (e *Engine) install(link zab.LinkID, seq uint64) {
	e.endHold(holdEndBySnapshot)
	a := e.disk.Take(link)
	e.state.Lock()
	a.Watches, a.ZooKeeper = e.state.Current().Watches, e.state.Current().ZooKeeper
	e.replica.Core().Persisted(seq)
	e.replica.Install(a)
	e.state.Replace(a)
	e.state.Unlock()
	e.snapshots.covered, e.snapshots.received = e.disk.Logged(), retry{}
	e.opt.Log.Info().Stringer("zxid", a.Zxid).Int("znodes", a.Tree.NodeCount()).
		Msg("snapshot from the leader installed")
	if o := e.opt.Observer; o != nil {
		o.Installed()
	}
}

// Arrived returns the snapshot that was received on a link and waits to be installed.
func (e *Engine) Arrived(link zab.LinkID) *replica.State { return e.disk.Arrived(link) }
