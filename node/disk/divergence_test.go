package disk

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func creation(path string) tree.Transaction {
	request := wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(31))}
	return tree.Transaction{Op: tree.OpCreate, Body: request.Append(nil)}
}

func overwrite(path string) tree.Transaction {
	request := wire.SetDataRequest{Path: []byte(path), Version: -1}
	return tree.Transaction{Op: tree.OpSetData, Body: request.Append(nil)}
}

func deletion(path string) tree.Transaction {
	return tree.Transaction{Op: tree.OpDelete, Body: wire.AppendInt(wire.AppendBuffer(nil, []byte(path)), -1)}
}

// continued returns a copy of a history with more transactions. All have the same time, so no time shows a difference.
func continued(history []record.Record, txns ...tree.Transaction) []record.Record {
	history = slices.Clone(history)
	for _, txn := range txns {
		last := history[len(history)-1]
		raw := record.Append(nil, last.Chain, last.Zxid+1, record.Transaction, tree.AppendTransaction(nil, &txn))
		history = append(history, record.View(raw))
	}
	return history
}

// crashBehindSnapshot logs one more transaction, stores a snapshot that has others in its place, and crashes.
func crashBehindSnapshot(t *testing.T, model *diskModel, fsys *vfs.Memory, logged tree.Transaction, inSnapshot ...tree.Transaction) {
	t.Helper()
	shared := model.records
	require.NoError(t, model.appendRecord(continued(shared, logged)[len(shared)]))
	model.records = continued(shared, inSnapshot...)
	model.apply()
	_, err := WriteState(fsys, "/data/snap", model.state)
	require.NoError(t, err)
	fsys.Kill()
}

func TestSnapshotReplacesLogOnlyWithItsWrites(t *testing.T) {
	const old = "/n000001"
	noChange := deletion("/missing")
	for _, test := range []struct {
		name         string
		logged       tree.Transaction
		instead      tree.Transaction // what the snapshot has for the same zxid
		later        tree.Transaction
		isOneHistory bool
	}{
		{"lacks a creation", creation("/a"), noChange, noChange, false},
		{"lacks an update", overwrite(old), noChange, noChange, false},
		{"lacks a deletion", deletion(old), noChange, noChange, false},
		{"has another znode", creation("/a"), creation("/b"), creation("/c"), false},
		{"has a deleted znode", deletion(old), noChange, creation("/c"), false},
		{"updates again", overwrite(old), overwrite(old), overwrite(old), true},
		{"deletes later", creation("/a"), creation("/a"), deletion("/a"), true},
		{"creates again", deletion(old), deletion(old), creation(old), true},
	} {
		t.Run(test.name, func(t *testing.T) {
			for _, server := range []func(*testing.T) (*diskModel, *vfs.Memory){withTenRecords, withSnapshots} {
				model, fsys := server(t)
				crashBehindSnapshot(t, model, fsys, test.logged, test.instead, test.later)
				_, state, recovered, found, err := Open(options(fsys))
				require.NoError(t, err)
				if test.isOneHistory {
					require.Equal(t, model.state.Tree.Digest(), state.Tree.Digest())
					require.NotEmpty(t, found.AheadOfLog)
				} else {
					require.Equal(t, model.state.Zxid-1, recovered.Last)
					require.NotEmpty(t, found.Unused)
					require.Empty(t, found.AheadOfLog)
				}
			}
		})
	}
}

func importStep(request wire.MirrorRequest) tree.Transaction {
	return tree.Transaction{Op: tree.OpMirror, Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: request.Append(nil)}
}

// An imported znode can have the zxid of an unrelated record of the log.
func TestImportIsNoOtherHistory(t *testing.T) {
	original := int64(zxid.New(1, 1))
	znode := wire.MirrorNode{
		Path:  []byte("/imported"),
		ACL:   wire.NewACLs(wire.WorldAnyone(31)),
		Czxid: original,
		Mzxid: original,
		Pzxid: original,
		Mtime: 1000,
	}
	unrelated := deletion("/missing")
	unrelated.TimeMs = 2000
	for _, isFinished := range []bool{false, true} {
		model, fsys := emptyServer(t)
		require.NoError(t, model.write(1))
		model.records = continued(model.records, unrelated)
		require.NoError(t, model.appendRecord(model.records[1]))
		require.NoError(t, model.persistPromise(2))
		begun := original + 1
		model.records = continued(model.records,
			importStep(wire.MirrorRequest{Step: wire.MirrorBegin}),
			importStep(wire.MirrorRequest{Step: wire.MirrorNodes, Copy: begun, Entries: znode.Append(nil)}),
			importStep(wire.MirrorRequest{Step: wire.MirrorFollow, Copy: begun, Zxid: original}))
		if isFinished {
			last := model.records[len(model.records)-1]
			model.records = append(model.records, record.View(record.Append(nil, last.Chain, zxid.New(2, 0), record.Epoch, nil)))
			model.records = continued(model.records, importStep(wire.MirrorRequest{Step: wire.MirrorFinish, Zxid: original}))
		}
		model.apply()
		require.Equal(t, isFinished, model.state.Tree.Mirror().InCharge())
		_, err := WriteState(fsys, "/data/snap", model.state)
		require.NoError(t, err)

		content, err := Read(fsys, "/data", false)
		require.NoError(t, err)
		_, exists := content.Tree.Subtree("/imported")
		require.True(t, exists)
	}
}
