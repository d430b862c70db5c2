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

func aclChange(path string) tree.Transaction {
	request := wire.SetACLRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(30)), Version: -1}
	return tree.Transaction{Op: tree.OpSetACL, Body: request.Append(nil)}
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
		{"lacks a new ACL", aclChange(old), noChange, noChange, false},
		{"keeps the new ACL", aclChange(old), aclChange(old), noChange, true},
		{"changes the ACL again", aclChange(old), aclChange(old), aclChange(old), true},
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
	imported := func(history []record.Record) []record.Record {
		begun := int64(history[len(history)-1].Zxid + 1)
		return continued(history,
			importStep(wire.MirrorRequest{Step: wire.MirrorBegin, Replace: true}),
			importStep(wire.MirrorRequest{Step: wire.MirrorNodes, Copy: begun, Entries: znode.Append(nil)}),
			importStep(wire.MirrorRequest{Step: wire.MirrorFollow, Copy: begun, Zxid: original}))
	}
	finish := importStep(wire.MirrorRequest{Step: wire.MirrorFinish, Zxid: original})
	unused := continued(founded(), at(2000, deletion("/missing")))
	used := continued(founded(), at(2000, creation("/a")))
	for _, test := range []struct {
		history     []record.Record
		shortestLog int
	}{
		{continued(imported(elected(unused)), finish), 1},
		{continued(elected(imported(used)), finish), 1},
		{continued(imported(elected(used)), finish), 4}, // with a shorter log, this looks like another history
	} {
		for logEnd := test.shortestLog; logEnd < len(test.history); logEnd++ {
			for snapshotEnd := logEnd + 1; snapshotEnd <= len(test.history); snapshotEnd++ {
				content := readMixed(t, test.history[:logEnd], test.history[:snapshotEnd])
				require.NotEmpty(t, content.AheadOfLog, "%d records in the log, and %d in the snapshot", logEnd, snapshotEnd)
			}
		}
	}
}

func TestSnapshotWithTheLastDeletedZnodeIsDoubtful(t *testing.T) {
	shared := continued(founded(), creation("/a"))
	content := readMixed(t, continued(shared, deletion("/a")), continued(shared, creation("/a"), creation("/a")))
	require.NotEmpty(t, content.Doubtful)
}

func TestSameWriteAtAnotherTimeIsDoubtful(t *testing.T) {
	logged := elected(continued(founded(), at(2000, creation("/a"))))
	rehearsed := elected(continued(founded(), at(1000, creation("/a"))))
	require.NotEmpty(t, readMixed(t, logged, continued(rehearsed, creation("/a"))).Doubtful)
}

func TestDroppedTailIsNoOtherHistory(t *testing.T) {
	shared := continued(founded(), creation("/a"))
	require.NotEmpty(t, readMixed(t, continued(shared, deletion("/a")), elected(shared)).AheadOfLog)
}

func TestRecreatedZnodeBeginsWithANewACL(t *testing.T) {
	logged := continued(founded(), creation("/a"), aclChange("/a"))
	require.NotEmpty(t, readMixed(t, logged, continued(logged, deletion("/a"), creation("/a"))).AheadOfLog)
}

func founded() []record.Record { return []record.Record{new(diskModel).next()} }

// elected returns a copy of a history that goes on with epoch 2.
func elected(history []record.Record) []record.Record {
	raw := record.Append(nil, history[len(history)-1].Chain, zxid.New(2, 0), record.Epoch, nil)
	return append(slices.Clone(history), record.View(raw))
}

func at(ms int64, txn tree.Transaction) tree.Transaction {
	txn.TimeMs = ms
	return txn
}

// readMixed reads a directory whose log and snapshot have the given records.
func readMixed(t *testing.T, logged, inSnapshot []record.Record) Content {
	t.Helper()
	model, fsys := emptyServer(t)
	require.NoError(t, model.persistPromise(2))
	for _, r := range logged {
		require.NoError(t, model.appendRecord(r))
	}
	model.records = inSnapshot
	model.apply()
	_, err := WriteState(fsys, "/data/snap", model.state)
	require.NoError(t, err)
	content, err := Read(fsys, "/data", false)
	require.NoError(t, err)
	return content
}
