package engine

import (
	"io/fs"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// set writes n times to the root.
func (m *machine) set(n, size int) {
	body := (&wire.SetDataRequest{Path: []byte("/"), Data: make([]byte, size), Version: -1}).Append(nil)
	for range n {
		m.e.Submit(tree.AppendFramed(nil, &tree.Transaction{Op: tree.OpSetData, Origin: 1, Request: 1, Body: body}))
	}
	m.run(2 * TickEvery)
}

// countingSnapshots is a disk that counts the snapshots which begin, and fails them with err.
func countingSnapshots(n *int, err error) vfs.FS {
	return vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, name string) error {
		if op != vfs.OpCreate || !strings.Contains(name, "/snap") {
			return nil
		}
		*n++
		return err
	}}
}

// TestFailedSnapshotIsRetriedRarely: a server that cannot write a snapshot does not try again all the time.
func TestFailedSnapshotIsRetriedRarely(t *testing.T) {
	tried := 0
	m := bootMachine(t, countingSnapshots(&tried, syscall.EIO), nil, Member{ID: 1, Voter: true})
	m.run(time.Second)
	for halfMinutes, want := range []int{1, 1, 2} {
		m.set(1000, 0)
		m.run(snapshotRetry / 2)
		if tried != want {
			t.Errorf("after %d half minutes it has tried %d times, want %d", halfMinutes+1, tried, want)
		}
	}
}

// TestNoSnapshotBeforeTheFirstRecord: zxid 0 means that there is no snapshot, so such a file would be of no use to anyone.
func TestNoSnapshotBeforeTheFirstRecord(t *testing.T) {
	snapshots := 0
	m := bootMachine(t, countingSnapshots(&snapshots, nil), nil, tableRow(1), tableRow(2), tableRow(3))
	m.e.Post(m.e.startSnapshotUnlessBackingOff)
	m.run(time.Second)
	if snapshots != 0 {
		t.Errorf("%d snapshots on a server that has applied nothing, want none", snapshots)
	}
}

// TestSnapshotsFollowTheSize: what snapshots cost for each write depends neither on the size of the tree nor on that of
// the values.
func TestSnapshotsFollowTheSize(t *testing.T) {
	for _, test := range []struct {
		name               string
		nodes, sets, bytes int
		least, most        int
	}{
		{"small tree", 10, 1000, 0, 5, 20},
		{"large tree", 2000, 6000, 0, 1, 3},
		{"large values", 10, 40, 100_000, 2, 4},
	} {
		snapshots := 0
		m := bootMachine(t, countingSnapshots(&snapshots, nil), func(o *Options) { o.SnapshotBytes = 1 << 20 }, Member{ID: 1, Voter: true})
		m.run(time.Second)
		for range test.nodes / 10 {
			m.create(10)
			m.run(TickEvery)
		}
		snapshots = 0
		for range 20 {
			m.set(test.sets/20, test.bytes)
		}
		if snapshots < test.least || snapshots > test.most {
			t.Errorf("%s: %d snapshots for %d writes, want %d to %d", test.name, snapshots, test.sets, test.least, test.most)
		}
	}
}

// TestMultisCountByTheirSteps: a start replays each step.
func TestMultisCountByTheirSteps(t *testing.T) {
	snapshots := 0
	m := bootMachine(t, countingSnapshots(&snapshots, nil), nil, Member{ID: 1, Voter: true})
	m.run(time.Second)
	var body []byte
	for range m.e.opt.SnapshotRecords/4 + 1 {
		body = (&wire.SetDataRequest{Path: []byte("/"), Version: -1}).Append(wire.AppendMultiOp(body, wire.OpSetData))
	}
	multi := tree.Transaction{Op: tree.OpMulti, Origin: 1, Request: 1, Body: wire.AppendMultiEnd(body), Settings: tree.SettingLocalSession}
	m.e.Submit(tree.AppendFramed(nil, &multi))
	m.run(2 * TickEvery)
	if snapshots != 1 {
		t.Errorf("%d snapshots after a multi with a quarter as many steps as the limit has records, want 1", snapshots)
	}
}

// TestQuietPeriodStartsSnapshotEarly: a busy server puts off the snapshot of a large tree, but one with time to spare keeps its
// replay short.
func TestQuietPeriodStartsSnapshotEarly(t *testing.T) {
	const nodes = 20_000
	snapshots := 0
	m := bootMachine(t, countingSnapshots(&snapshots, nil), nil, Member{ID: 1, Voter: true})
	m.run(time.Second)
	m.create(nodes)
	m.run(TickEvery)
	m.e.Post(m.e.startSnapshotUnlessBackingOff)
	m.run(3 * quietPeriod)

	snapshots = 0
	m.set(nodes/8, 0)
	m.run(3 * quietPeriod)
	if snapshots != 0 {
		t.Fatalf("%d snapshots in a quiet period with a short replay, want none", snapshots)
	}
	for end := m.now + 2*quietPeriod; m.now < end; {
		m.set(quietRecords/25, 0) // twice the limit
	}
	if snapshots != 0 {
		t.Fatalf("%d snapshots under load, want none", snapshots)
	}
	m.run(3 * quietPeriod)
	if snapshots != 1 || m.e.RecordsSinceSnapshot() != 0 {
		t.Errorf("%d snapshots in a quiet period with a long replay, and %d records to replay; want 1 and 0", snapshots, m.e.RecordsSinceSnapshot())
	}
}

// TestRestartsDoNotDelaySnapshots: what a server replayed counts, so that the log of one that often restarts does not grow.
func TestRestartsDoNotDelaySnapshots(t *testing.T) {
	fsys := vfs.NewMemory()
	for start := range 4 {
		m := bootMachine(t, fsys, nil, Member{ID: 1, Voter: true})
		m.run(time.Second)
		for range 4 {
			m.set(10, 0)
		}
		m.run(time.Second)
		if found := m.e.disk.NewestSnapshotIfIntact() != 0; start == 0 && found || start == 3 && !found {
			t.Errorf("start %d: there is a snapshot: %v", start+1, found)
		}
		require.NoError(t, m.e.disk.Close(true))
	}
}

// TestSnapshotForAFollowerIsNotPaced: a snapshot is written without pauses if a follower needs it.
func TestSnapshotForAFollowerIsNotPaced(t *testing.T) {
	m := bootMachine(t, vfs.NewMemory(), func(o *Options) { o.SnapshotRecords = 1 << 20 }, tableRow(1))
	transport := &peers{}
	m.e.SetTransport(transport)
	m.run(3 * time.Second)
	for range 200 {
		m.create(20)
		m.run(TickEvery)
	}
	m.advancePerNow = paceWork
	m.e.Post(func() { m.askForSnapshot(7) })
	for range 3 {
		m.settle()
	}
	if len(transport.sent) != 1 {
		t.Error("the follower still waits")
	}
}

// TestSessionsAreReportedInTime: sessions with the shortest timeout would expire otherwise.
func TestSessionsAreReportedInTime(t *testing.T) {
	for _, shortest := range []time.Duration{200 * time.Millisecond, 4 * time.Second, time.Minute} {
		m := bootMachine(t, vfs.NewMemory(), func(o *Options) { o.MinSession = shortest }, Member{ID: 1, Voter: true})
		m.run(time.Second)
		m.sweepCalls = 0
		m.run(shortest)
		if m.sweepCalls < 3 {
			t.Errorf("active sessions are reported %d times in %s", m.sweepCalls, shortest)
		}
	}
}

// TestLeaderSendsTwoSnapshots: a follower refuses the second one, and installs the first.
func TestLeaderSendsTwoSnapshots(t *testing.T) {
	leader := bootMachine(t, vfs.NewMemory(), nil, tableRow(1))
	leader.run(2 * time.Second)
	for range 20 {
		leader.create(10)
		leader.run(2 * TickEvery)
	}
	leader.run(time.Second)
	z, file, err := leader.e.disk.OpenNewestSnapshot()
	require.NoError(t, err)
	raw := make([]byte, file.Size)
	_, err = file.ReadAt(raw, 0)
	require.NoError(t, err)
	follower, transport := bootMachine(t, vfs.NewMemory(), nil, tableRow(1), tableRow(2)), &peers{}
	follower.e.SetTransport(transport)
	const link = 7
	follower.e.RunInLoop(func(r *replica.Replica) {
		r.Core().Follow(2)
		r.Core().LinkUp(link, 2, zab.Incarnation{2})
		r.Core().Step(link, &zab.Message{Kind: zab.NewEpoch, Epoch: z.Epoch(), Seq: 1})
	})
	follower.settle()
	for range 2 {
		sink, err := follower.e.SnapshotBegin(link, z, file.Size)
		if err == nil {
			_, err = sink.Write(raw)
		}
		if err == nil {
			err = sink.Finish()
		}
		require.NoError(t, err)
	}
	follower.run(5 * TickEvery)
	if follower.state.Applied() != z || !slices.Contains(transport.closed, link) {
		t.Errorf("applied %s, want %s; closed links %v, want %d", follower.state.Applied(), z, transport.closed, link)
	}
}

func TestSnapshotsThatKeepFailingAreReported(t *testing.T) {
	var failure error = &fs.PathError{Op: "open", Path: "/data/snap", Err: syscall.ENOSPC}
	m := bootMachine(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, name string) error {
		if op == vfs.OpCreate && strings.Contains(name, "/snap") {
			return failure
		}
		return nil
	}}, nil, Member{ID: 1, Voter: true})
	m.run(time.Second)
	m.set(1000, 0)
	m.run(snapshotRetry / 2)
	require.Empty(t, m.e.Problems(), "one failure may be an accident")

	m.run(snapshotRetry)
	want := diagnosis.Observation{
		Code:     diagnosis.SnapshotsFail,
		Evidence: "its last 2 snapshots have failed (no space left on device), so its log only grows",
	}
	require.Equal(t, []diagnosis.Observation{want}, m.e.Problems())

	failure = nil
	m.run(snapshotRetry)
	require.Empty(t, m.e.Problems())
	require.NotZero(t, m.e.disk.NewestSnapshotIfIntact())
}
