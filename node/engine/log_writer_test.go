package engine

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestSealSharesTheSyncOfTheNextWrite(t *testing.T) {
	syncs := 0
	fsys := vfs.NewMemory()
	m := bootMachine(t, vfs.Faulty{Base: fsys, Hook: func(op vfs.Op, _ string) error {
		if op == vfs.OpSync {
			syncs++
		}
		return nil
	}}, nil, Member{ID: 1, Voter: true})
	m.run(3 * time.Second)
	syncs = 0
	const writes = 30
	for range writes {
		m.create(1)
		m.run(5 * TickEvery)
		require.True(t, m.e.IsLogSealed())
		_, marked, err := wal.ForEachCommittedRecord(fsys, "/data/log", func(record.Record) error { return nil })
		require.NoError(t, err)
		require.Equal(t, m.e.disk.LastZxid(), marked, "readers see the seal before its sync")
	}
	require.Equal(t, writes, syncs)

	require.NotZero(t, m.e.log.Step().At, "the worker must wake up for the last seal")
	m.run(time.Second)
	require.Equal(t, writes+1, syncs)
	require.Zero(t, m.e.log.Step().At)
}

func TestFirstSealIsSyncedAtOnce(t *testing.T) {
	var last vfs.Op
	m := bootMachine(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, _ string) error {
		if op.ModifiesDisk() {
			last = op
		}
		return nil
	}}, nil, tableRow(1), tableRow(2), tableRow(3))
	m.e.SetTransport(&peers{})
	m.run(5 * TickEvery)
	require.True(t, m.e.IsLogSealed())
	require.Equal(t, vfs.OpSync, last)
}

func TestLateSyncOfASealCommitsNothing(t *testing.T) {
	fsys := vfs.NewMemory()
	m := bootMachine(t, fsys, nil, tableRow(1), tableRow(2), tableRow(3))
	m.e.SetTransport(&peers{})
	undecided := record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, nil))
	_, err := m.e.disk.Persist([]zab.PersistOp{{Kind: zab.PersistAppend, Records: []record.Record{undecided}}}, func(*zab.PersistOp) {})
	require.NoError(t, err)
	m.run(2 * sealFsyncDelay)
	require.True(t, m.e.IsLogSealed())
	require.Zero(t, m.e.log.sealFsyncAt, "the seal is not synced yet")
	_, committed, err := wal.ForEachCommittedRecord(fsys, "/data/log", func(record.Record) error { return nil })
	require.NoError(t, err)
	require.Zero(t, committed)
}
