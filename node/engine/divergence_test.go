package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Rule committed-records-stay: the snapshot leaves no file, so the directory is still readable, even after a crash.
func TestSnapshotWithoutCommittedWritesIsNotStored(t *testing.T) {
	t.Run("it leaves the epoch earlier", func(t *testing.T) {
		checkSnapshotIsRefused(t, func(applied zxid.Zxid) *replica.State {
			return &replica.State{Tree: tree.New(), Spans: record.ExtendSpans(nil, applied-2)}
		})
	})
	t.Run("it has used the epoch again", func(t *testing.T) {
		checkSnapshotIsRefused(t, func(applied zxid.Zxid) *replica.State {
			other := &replica.State{Tree: tree.New(), Spans: record.ExtendSpans(nil, applied+50)}
			other.Tree.Apply(zxid.New(applied.Epoch(), 1), &tree.Transaction{
				Op:         tree.OpMulti,
				Identities: tree.NewIdentities([]tree.Identity{tree.Super}),
				Body:       lineage.EncodeAddEpochIDMulti(other.Tree, applied.Epoch(), 7),
			}, nil, nil, &tree.Result{})
			return other
		})
	})
}

// checkSnapshotIsRefused sends the state that the function 'begin' returns, continued by one more epoch.
func checkSnapshotIsRefused(t *testing.T, begin func(applied zxid.Zxid) *replica.State) {
	fsys := vfs.NewMemory()
	m := bootMachine(t, fsys, nil, tableRow(1))
	m.run(2 * time.Second)
	m.set(5, 10)
	m.run(time.Second)
	own := m.state.Current()
	applied := own.Zxid

	other := begin(applied)
	other.Zxid = zxid.New(applied.Epoch()+1, 40)
	other.Spans = record.ExtendSpans(other.Spans, other.Zxid)
	other.Config, other.ConfigZxid = own.Config, own.ConfigZxid
	require.NoError(t, fsys.MkdirAll("/other"))
	info, err := disk.WriteStateSnapshot(fsys, "/other", other)
	require.NoError(t, err)
	raw, err := vfs.ReadFile(fsys, "/other/"+info.Name, 1<<20)
	require.NoError(t, err)

	const link = 7
	m.e.SetTransport(&peers{})
	m.e.RunInLoop(func(r *replica.Replica) {
		r.Core().Leave("another server leads")
		r.Core().Follow(2)
		r.Core().LinkUp(link, 2, zab.Incarnation{2})
		r.Core().Step(link, &zab.Message{Kind: zab.NewEpoch, Epoch: other.Zxid.Epoch(), Seq: 1})
	})
	m.settle()
	sink, err := m.e.SnapshotBegin(link, other.Zxid, info.Bytes)
	require.NoError(t, err)
	_, err = sink.Write(raw)
	require.NoError(t, err)
	require.NoError(t, sink.Finish())
	m.e.Post(m.e.reportDivergence)
	m.settle()

	found := m.e.Problems()
	require.Len(t, found, 1)
	require.Equal(t, diagnosis.WritesMissing, found[0].Code)
	require.Contains(t, found[0].Evidence, "up to "+applied.String())
	content, err := disk.Read(fsys, "/data", false)
	require.NoError(t, err)
	require.Equal(t, own.Tree.Digest(), content.Tree.Digest())
	names, err := fsys.List("/data/snap")
	require.NoError(t, err)
	require.Empty(t, names)
}
