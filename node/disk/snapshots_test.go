package disk

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// A server applies records once a majority has them on disk. Its own snapshot must wait until its own log has
// them too, and must not appear if the server stops before that.
func TestSnapshotWaitsForLog(t *testing.T) {
	model := diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(vfs.NewMemory()))
	require.NoError(t, err)
	for range 10 {
		model.records = append(model.records, model.next())
	}
	model.apply()
	s := model.disk.BeginSnapshot(model.state)
	defer s.ReleaseImage()
	write := func(times int) (done bool) {
		for range times {
			if !s.ImageComplete() {
				s.CopyNextChunk()
			}
			if done, err = s.WriteStep(); done || err != nil {
				return done
			}
		}
		return false
	}
	if write(100) || err != nil || model.disk.NewestSnapshotIfIntact() != 0 {
		t.Errorf("there is a snapshot of %s before the log has its records, %v", model.disk.NewestSnapshotIfIntact(), err)
	}
	require.NoError(t, model.execute(zab.PersistOp{Kind: zab.PersistAppend, Records: model.records}, func() {}))
	if !write(100) || model.disk.NewestSnapshotIfIntact() != model.state.Zxid {
		t.Errorf("the snapshot is of %s, %v, want %s after the log has it", model.disk.NewestSnapshotIfIntact(), err, model.state.Zxid)
	}
}

// TestSnapshotOfChangedTree: nodes are copied into the image before they change, so later pieces of a large
// tree can be empty.
func TestSnapshotOfChangedTree(t *testing.T) {
	fsys := vfs.NewMemory()
	model := diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	require.NoError(t, model.write(20*imageNodes))
	model.apply()
	want, at := model.state.Tree.NodeCount(), model.state.Zxid
	s := model.disk.BeginSnapshot(model.state)
	for _, r := range model.records[1:] {
		var txn tree.Transaction
		require.NoError(t, tree.DecodeTransaction(r.Body(), &txn))
		var req wire.CreateRequest
		body := wire.NewReader(txn.Body)
		req.Decode(&body)
		set := tree.Transaction{Op: tree.OpSetData, Body: (&wire.SetDataRequest{Path: req.Path, Version: -1}).Append(nil)}
		model.state.Tree.Apply(model.state.Tree.LastApplied()+1, &set, nil, nil, &tree.Result{})
	}
	for done := false; !done; {
		if !s.ImageComplete() {
			s.CopyNextChunk()
		}
		done, err = s.WriteStep()
		require.NoError(t, err)
	}
	s.ReleaseImage()
	found, err := ReadSnapshotState(fsys, "/data/snap", snapshot.Name(at), tree.OneByOne)
	if err != nil || found.Tree.NodeCount() != want || !slices.Equal(found.Spans, model.state.Spans) {
		t.Errorf("got %v with an error of %v, want the %d znodes of before and the epochs %v", found, err, want, model.state.Spans)
	}
}

// TestSaveGivesUp: a server that stops does not wait for its last snapshot for long, and leaves no part of it.
func TestSaveGivesUp(t *testing.T) {
	fsys := vfs.NewMemory()
	model := diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	require.NoError(t, model.write(20*imageNodes))
	model.apply()
	steps := 0
	complete, err := model.disk.WriteSnapshot(model.state, func() bool { steps++; return steps > 5 })
	remaining, _ := fsys.List("/data/snap")
	if complete || err != nil || len(remaining) > 0 {
		t.Errorf("got %v, %v and the files %v", complete, err, remaining)
	}
	if complete, err = model.disk.WriteSnapshot(model.state, func() bool { return false }); !complete || err != nil || model.disk.NewestSnapshotIfIntact() != model.state.Zxid {
		t.Errorf("another attempt: %v, %v", complete, err)
	}
}
