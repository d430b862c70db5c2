package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// A backup takes all that it reads up to the applied zxid for committed.
func TestReadLogDoesNotOvertakeATruncation(t *testing.T) {
	m := bootMachine(t, vfs.NewMemory(), nil, Member{ID: 1, Voter: true})
	m.run(time.Second)
	kept := m.e.disk.LastZxid() + 1 // the epoch's id
	m.create(3)
	m.run(time.Second)
	read := func() []record.Record {
		raw, err := m.e.ReadLog(kept, 1<<20)
		require.NoError(t, err)
		records, err := record.DecodeAll(raw, nil)
		require.NoError(t, err)
		return records
	}
	require.Len(t, read(), 3)

	m.e.log.enqueue([]zab.PersistOp{{Kind: zab.PersistTruncate, Zxid: kept + 1}})
	require.Empty(t, read())

	m.e.log.Step()
	require.Len(t, read(), 1)
}
