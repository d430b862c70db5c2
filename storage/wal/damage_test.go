package wal

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestCheckReusesItsBuffers(t *testing.T) {
	l, _ := mustOpen(t, vfs.NewMemory(), Options{Dir: dir, SegmentBytes: 256 << 10, Create: true})
	for _, batch := range typicalBatches(200, false) {
		mustAppend(t, l, batch)
	}
	const size = 8 << 10
	position, read := l.Scrub(ScrubPosition{}, size)
	steps := 0
	bytes := allocation.Bytes(func() {
		for ; read > 0; steps++ {
			position, read = l.Scrub(position, size)
		}
	})
	if steps < 20 || bytes > 2*windowSize || l.Damage().Err != nil {
		t.Errorf("%d steps allocate %d bytes, and find %v", steps, bytes, l.Damage().Err)
	}
}
