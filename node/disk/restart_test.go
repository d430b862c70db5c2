package disk

import (
	"bytes"
	"errors"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func (model *diskModel) appendRecord(r record.Record) error {
	return model.execute(zab.PersistOp{Kind: zab.PersistAppend, Records: []record.Record{r}}, func() {})
}

// withTenRecords returns a server that has the records up to (1,9), and knows that the founding is committed.
func withTenRecords(t *testing.T) (*diskModel, *vfs.Memory) {
	t.Helper()
	model, fsys := emptyServer(t)
	require.NoError(t, model.write(10))
	require.NoError(t, model.execute(zab.PersistOp{Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster}, func() {}))
	return model, fsys
}

// withDivergedLog returns a server whose log ends with (1,9) and the record (2,0) of a leader that has failed. Its state has the
// records up to (1,19), which the leader of epoch 3 has committed. The truncation still waits for the disk.
func withDivergedLog(t *testing.T) (*diskModel, *vfs.Memory) {
	t.Helper()
	model, fsys := withTenRecords(t)
	orphan := record.View(record.Append(nil, model.records[9].Chain, zxid.New(2, 0), record.Epoch, nil))
	require.NoError(t, model.persistPromise(2))
	require.NoError(t, model.appendRecord(orphan))
	require.NoError(t, model.persistPromise(3))
	for range 10 {
		model.records = append(model.records, model.next())
	}
	model.apply()
	return model, fsys
}

// Rule compare-epochs-not-zxids: a log that ends with a higher zxid may still lack the snapshot's records.
func TestSnapshotWaitsForTruncation(t *testing.T) {
	model, _ := withDivergedLog(t)
	require.NoError(t, model.snapshot())
	if z := model.disk.NewestSnapshotIfIntact(); z != 0 {
		t.Errorf("there is a snapshot of %s, although the log lacks that record", z)
	}
}

// Rule install-all-or-nothing: a leader's snapshot is on disk before the log is emptied for it.
func TestSnapshotReplacesAnotherBranch(t *testing.T) {
	model, fsys := withDivergedLog(t)
	_, err := WriteStateSnapshot(fsys, "/data/snap", model.state)
	require.NoError(t, err)
	content, err := Read(fsys, "/data", false)
	require.NoError(t, err)
	if content.Zxid != model.state.Zxid {
		t.Errorf("a reader finds %s, want %s", content.Zxid, model.state.Zxid)
	}
	model.reportedDurable = model.state.Zxid
	model.expectReopens(t, fsys)
}

// No leader sends a snapshot that contradicts records of the promised epoch. These may be committed, so the log must stay.
func TestSnapshotKeepsRecordsOfThePromisedEpoch(t *testing.T) {
	model, fsys := withDivergedLog(t)
	orphan := record.View(record.Append(nil, model.disk.log.LastChainHash(), zxid.New(3, 0), record.Epoch, nil))
	_, err := WriteStateSnapshot(fsys, "/data/snap", model.state)
	require.NoError(t, err)
	require.NoError(t, model.appendRecord(orphan))
	fsys.SimulateProcessDeath()
	if _, _, rec, _, err := Open(options(fsys)); err == nil {
		t.Errorf("the server starts with %s, although its log has reached %s", rec.Last, orphan.Zxid)
	}
}

// Once a newer snapshot from the leader is installed, the log never gets the last record of the server's own snapshot.
func TestSupersededSnapshotDoesNotWait(t *testing.T) {
	model, _ := withTenRecords(t)
	model.apply()
	s := model.disk.BeginSnapshot(model.state)
	defer s.ReleaseImage()
	for !s.ImageComplete() {
		s.CopyNextChunk()
	}
	require.NoError(t, model.install(5))
	if s.MustWaitForLog() {
		t.Error("the snapshot waits for a log that begins after it")
	}
}

// The earlier segment ends with a seal, so the log looks whole without the newest one.
func TestStartAfterAStopNoticesALostSegment(t *testing.T) {
	model, fsys := emptyServer(t)
	for len(filesOf(t, fsys, segments)) < 2 {
		require.NoError(t, model.write(1))
		require.NoError(t, model.disk.SealLog(model.reportedDurable))
	}
	require.NoError(t, model.disk.Close(true))
	require.NoError(t, fsys.Remove(filesOf(t, fsys, segments)[1]))
	if _, _, rec, _, err := Open(options(fsys)); !errors.Is(err, wal.ErrMissing) {
		t.Errorf("got %v and the last record %s; want an error, because the server has acknowledged %s", err, rec.Last, model.reportedDurable)
	}
}

// Rule mark-committed-members: a change of the members that is only in the log still needs both quorums after a restart.
func TestPendingMembersStayPending(t *testing.T) {
	model, fsys := withTenRecords(t)
	next := zab.Configuration{Cluster: cluster, Members: []zab.Member{{ID: 2, Voter: true, Incarnation: zab.Incarnation{2}}}}
	change := record.Append(nil, model.records[9].Chain, zxid.New(1, 10), record.Config, zab.AppendConfiguration(nil, &next))
	require.NoError(t, model.appendRecord(record.View(change)))
	fsys.SimulateProcessDeath()
	_, _, rec, _, err := Open(options(fsys))
	require.NoError(t, err)
	if want := zxid.New(1, 0); rec.CommittedAt != want {
		t.Errorf("the server takes the members of %s for committed, want those of %s", rec.CommittedAt, want)
	}
}

// Each of these signs alone shows that a directory has had a log. With a new, empty one, its server would vote without the
// records that it has acknowledged.
func TestStartAfterACrashNoticesALostLog(t *testing.T) {
	for sign, leave := range map[string]func(*diskModel) error{
		"a promise": func(model *diskModel) error { return model.persistPromise(1) },
		"committed members": func(model *diskModel) error {
			return model.execute(zab.PersistOp{Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster}, func() {})
		},
		"a snapshot": func(model *diskModel) error {
			model.apply()
			return model.snapshot()
		},
	} {
		t.Run(sign, func(t *testing.T) {
			fsys := vfs.NewMemory()
			model := &diskModel{state: replica.NewState()}
			var err error
			model.disk, _, _, _, err = Open(options(fsys))
			require.NoError(t, err)
			require.NoError(t, model.write(10))
			require.NoError(t, leave(model))
			fsys.SimulateProcessDeath()
			for _, file := range filesOf(t, fsys, segments) {
				require.NoError(t, fsys.Remove(file))
			}
			_, _, _, _, err = Open(options(fsys))
			require.ErrorIs(t, err, wal.ErrMissing)
		})
	}
}

func TestStartNoticesLostSnapshots(t *testing.T) {
	_, fsys := withSnapshots(t)
	fsys.SimulateProcessDeath()
	for _, file := range filesOf(t, fsys, snapshots) {
		require.NoError(t, fsys.Remove(file))
	}
	_, _, _, _, err := Open(options(fsys))
	require.ErrorIs(t, err, wal.ErrMissing)
	_, err = Read(fsys, "/data", false)
	require.ErrorIs(t, err, wal.ErrMissing)
}

// A server that took it for damage would go back to an older snapshot, and delete the good one later.
func TestSnapshotThatCannotBeOpenedIsNotDamaged(t *testing.T) {
	_, fsys := withSnapshots(t)
	fsys.SimulateProcessDeath()
	newest := filesOf(t, fsys, snapshots)[1]
	_, _, _, _, err := Open(options(vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, name string) error {
		if op.OpensFile() && name == newest {
			return syscall.EMFILE
		}
		return nil
	}}))
	require.ErrorIs(t, err, syscall.EMFILE)
}

// Rule install-all-or-nothing: the server has crashed between storing its leader's snapshot and emptying its log.
func TestSnapshotBeyondTheLogOfItsEpoch(t *testing.T) {
	model, fsys := withTenRecords(t)
	model.records = append(model.records, model.next())
	model.apply()
	_, err := WriteStateSnapshot(fsys, "/data/snap", model.state)
	require.NoError(t, err)
	model.reportedDurable = model.state.Zxid
	model.expectReopens(t, fsys)
}

// Rule replay-only-committed.
func TestOnlyCommittedRecordsAreApplied(t *testing.T) {
	model, fsys := withTenRecords(t)
	model.apply()
	require.NoError(t, model.write(3))
	for onlyCommitted, want := range map[bool]zxid.Zxid{true: zxid.New(1, 9), false: zxid.New(1, 12)} {
		content, err := Read(fsys, "/data", onlyCommitted)
		require.NoError(t, err)
		require.Equal(t, want, content.Zxid)
	}
	fsys.SimulateProcessDeath()
	_, state, rec, _, err := Open(options(fsys))
	require.NoError(t, err)
	require.Equal(t, zxid.New(1, 9), state.Zxid)
	require.Len(t, rec.Tail, 3)
}

// Applying it would skip it, and this server's tree would differ from the others'.
func TestTransactionOfALaterVersionStopsAStart(t *testing.T) {
	model, fsys := withTenRecords(t)
	later := record.Append(nil, model.records[9].Chain, zxid.New(1, 10), record.Transaction, []byte{200})
	require.NoError(t, model.disk.log.Append([]record.Record{record.View(later)}))
	fsys.SimulateProcessDeath()
	_, _, _, _, err := Open(options(fsys))
	require.True(t, formats.IsUnknown(err), "%v", err)
	_, err = Read(fsys, "/data", false)
	require.True(t, formats.IsUnknown(err), "%v", err)
}

// Rule copies-do-not-vote: without that number, the others could take this directory for an older copy.
func TestTornRecordsAreCounted(t *testing.T) {
	model, fsys := withTenRecords(t)
	require.NoError(t, model.write(3))
	fsys.SimulateProcessDeath()
	files := filesOf(t, fsys, segments)
	b, err := vfs.ReadFile(fsys, files[len(files)-1], 1<<20)
	require.NoError(t, err)
	require.NoError(t, fsys.FlipBit(files[len(files)-1], int64(len(bytes.TrimRight(b, "\x00"))-1)))
	d, _, _, _, err := Open(options(fsys))
	require.NoError(t, err)
	require.EqualValues(t, 3, d.TornRecords())
}
