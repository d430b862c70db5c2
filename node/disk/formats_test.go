package disk

import (
	"encoding/binary"
	"errors"
	"hash/crc32"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// withFewRecords returns a server with a few records.
func withFewRecords(t *testing.T, fsys vfs.FS) *diskModel {
	t.Helper()
	model := &diskModel{state: replica.NewState()}
	var err error
	if model.disk, _, _, _, err = Open(options(fsys)); err == nil {
		err = model.write(5)
	}
	require.NoError(t, err)
	return model
}

// raiseVersion increases the version in a file's header, which ends with its checksum.
func raiseVersion(t *testing.T, f vfs.File, headerBytes int) {
	t.Helper()
	b := make([]byte, headerBytes)
	_, err := f.ReadAt(b, 0)
	require.NoError(t, err)
	b[8]++
	sum := headerBytes - 4
	binary.LittleEndian.PutUint32(b[sum:], crc32.Checksum(b[:sum], crc32.MakeTable(crc32.Castagnoli)))
	_, err = f.WriteAt(b, 0)
	require.NoError(t, err)
}

// TestLaterVersions: what a later version wrote is not taken for damage, and not skipped.
func TestLaterVersions(t *testing.T) {
	t.Run("log", func(t *testing.T) {
		m := vfs.NewMemory()
		err := withFewRecords(t, m).disk.Close(true)
		name := "/data/log/log.0000000000000000"
		f, openErr := m.OpenWrite(name)
		err = errors.Join(err, openErr)
		require.NoError(t, err)
		raiseVersion(t, f, 68)
		if _, _, _, _, err := Open(options(m)); !formats.IsUnknown(err) {
			t.Errorf("got %v", err)
		}
	})
	t.Run("snapshot", func(t *testing.T) {
		m := vfs.NewMemory()
		model := withFewRecords(t, m)
		for range 2 {
			err := model.write(1)
			model.apply()
			err = errors.Join(err, model.snapshot())
			require.NoError(t, err)
		}
		f, err := m.OpenWrite(model.disk.NewestSnapshotFile())
		err = errors.Join(err, model.disk.Close(true))
		require.NoError(t, err)
		size := make([]byte, 4)
		_, err = f.ReadAt(size, 12)
		require.NoError(t, err)
		raiseVersion(t, f, int(binary.LittleEndian.Uint32(size)))
		if _, _, _, _, err := Open(options(m)); !formats.IsUnknown(err) {
			t.Errorf("the older snapshot was used: %v", err)
		}
	})
	t.Run("transaction", func(t *testing.T) {
		model := withFewRecords(t, vfs.NewMemory())
		last := model.records[len(model.records)-1]
		r := record.View(record.Append(nil, last.Chain, last.Zxid+1, record.Transaction, []byte{formats.NewestTransactionVersion + 1, 0, 0}))
		_, err := model.disk.Persist([]zab.PersistOp{{Kind: zab.PersistAppend, Records: []record.Record{r}}}, func(*zab.PersistOp) {})
		if !formats.IsUnknown(err) || model.disk.LastZxid() != last.Zxid {
			t.Errorf("got %v, the log ends with %s", err, model.disk.LastZxid())
		}
	})
}

func TestFirstRecordOfFormat3MarksTheDirectory(t *testing.T) {
	m := vfs.NewMemory()
	requireFormat := func(text string, identityVersion byte) {
		t.Helper()
		format, err := vfs.ReadFile(m, "/data/format", 100)
		require.NoError(t, err)
		require.Contains(t, string(format), text)
		identity, err := vfs.ReadFile(m, "/data/identity", 100)
		require.NoError(t, err)
		require.Equal(t, identityVersion, identity[8])
	}
	model := withFewRecords(t, m)
	requireFormat("format 2\n", 1)

	last := model.records[len(model.records)-1]
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpSetFormat, Format3: true})
	r := record.View(record.Append(nil, last.Chain, last.Zxid+1, record.Transaction, txn))
	_, err := model.disk.Persist([]zab.PersistOp{{Kind: zab.PersistAppend, Records: []record.Record{r}}}, func(*zab.PersistOp) {})
	require.NoError(t, errors.Join(err, model.disk.Close(true)))
	requireFormat("format 3\n", 3)

	_, _, _, _, err = Open(options(m)) // the record is not known to be committed
	require.NoError(t, err)
	requireFormat("format 3\n", 3)
}

func TestReceivedSnapshotOfFormat3MarksTheDirectory(t *testing.T) {
	model, fsys := withTenRecords(t)
	last := model.records[len(model.records)-1]
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpSetFormat, Format3: true, Settings: tree.SettingOperator})
	model.records = append(model.records, record.View(record.Append(nil, last.Chain, last.Zxid+1, record.Transaction, txn)))
	require.NoError(t, model.install(1))
	require.True(t, model.state.Tree.Format3())
	format, err := vfs.ReadFile(fsys, "/data/format", 100)
	require.NoError(t, err)
	require.Contains(t, string(format), "format 3\n")
}
