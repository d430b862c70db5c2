package wal

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestBytesAfterIgnoresCompression(t *testing.T) {
	const size = 100_000
	fsys, o := vfs.NewMemory(), Options{Dir: dir, SegmentBytes: 64 << 10, Create: true}
	l, _ := mustOpen(t, fsys, o)
	recs := new(history).noisy(20, size, size/10)
	mustAppend(t, l, recs)
	require.InDelta(t, 20*size, l.BytesAfter(0), size/2)
	require.Zero(t, l.BytesAfter(l.LastZxid()))

	require.NoError(t, l.TruncateAfter(recs[15].Zxid))
	require.InDelta(t, 12*size, l.BytesAfter(recs[3].Zxid), size/2)
	require.NoError(t, l.Close())
	l, _ = mustOpen(t, fsys, o)
	require.InDelta(t, 12*size, l.BytesAfter(recs[3].Zxid), size/2)
}
