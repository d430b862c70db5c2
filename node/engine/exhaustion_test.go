package engine

import (
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A server with a full disk avoids leading. It must notice freed space even if no write makes it check.
func TestIdleServerNoticesFreedDiskSpace(t *testing.T) {
	var log strings.Builder
	fsys := vfs.NewMemory()
	m := bootMachine(t, fsys, func(o *Options) { o.SnapshotRecords, o.Log = 1<<20, zerolog.New(&log) }, tableRow(1))
	m.e.SetTransport(&peers{})
	m.run(3 * time.Second)
	fsys.SetCapacity(fsys.UsedBytes() + 10<<10) // a segment takes 64 KiB
	sent := 0
	for ; !strings.Contains(log.String(), "the disk is full") && sent < 100_000; sent += 10 {
		m.create(10)
		m.run(2 * TickEvery)
	}
	const found = "there is room for the next log segment again"
	if m.run(3 * diskFullRetry); m.replies != sent || strings.Contains(log.String(), found) {
		t.Fatalf("%d of %d writes are answered; want all, and no space:\n%s", m.replies, sent, &log)
	}
	fsys.SetCapacity(1 << 30)
	if m.run(2 * diskFullRetry); !strings.Contains(log.String(), found) {
		t.Errorf("the server has not noticed the space:\n%s", &log)
	}
}

func TestFullDiskLosesItsSurplusSnapshots(t *testing.T) {
	fsys := vfs.NewMemory()
	m := bootMachine(t, fsys, func(o *Options) { o.SnapshotRecords = 1 << 20 }, tableRow(1))
	m.run(3 * time.Second)
	for range 2 {
		m.set(5, 0)
		m.e.Post(m.e.startSnapshotUnlessBackingOff)
		m.run(time.Second)
	}
	require.NoError(t, vfs.WriteFile(fsys, "/data/snap/"+snapshot.Name(zxid.New(1, 1)), make([]byte, 1<<20)))
	fsys.SetCapacity(fsys.UsedBytes())
	before := m.replies
	m.set(30, 10_000)
	m.run(3 * diskFullRetry)
	require.Equal(t, before+30, m.replies)
}
