package backup

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The log begins at record 2, and the only snapshot is as of record 3.
func TestOutcomesBeginAfterTheOldestSnapshot(t *testing.T) {
	dir, state := t.TempDir(), replica.NewState()
	create := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate,
		Body: (&wire.CreateRequest{Path: []byte("/a"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}).Append(nil)})
	var log []record.Record
	for i := range uint32(6) {
		kind, body := record.Transaction, create
		if i == 0 {
			kind, body = record.Epoch, nil
		}
		r, err := record.Decode(record.Append(nil, state.Chain, zxid.New(1, i), kind, body))
		require.NoError(t, err)
		state.Apply(r, nil)
		if log = append(log, r); i != 3 {
			continue
		}
		require.NoError(t, (vfs.OS{}).MkdirAll(filepath.Join(dir, snapshotDir)))
		_, err = disk.WriteStateSnapshot(vfs.OS{}, filepath.Join(dir, snapshotDir), state)
		require.NoError(t, err)
	}
	outcomes := NewOutcomes(dir)
	for _, r := range log[2:] {
		if res := outcomes.Next(r); (res != nil) != (r.Zxid.Counter() > 3) || res != nil && res.Err != wire.ErrNodeExists {
			t.Errorf("%s: %+v", r.Zxid, res)
		}
	}
}
