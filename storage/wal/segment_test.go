package wal

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

func TestNoFileOperationHoldsTheLock(t *testing.T) {
	var l *Log
	opened := 0
	l, _ = mustOpen(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, name string) error {
		if l == nil {
			return nil
		}
		if op == vfs.OpOpen {
			opened++
		}
		if !l.mu.TryLock() {
			t.Errorf("operation %d on %s runs under the log's lock", op, name)
			return nil
		}
		l.mu.Unlock()
		return nil
	}}, smallSegments())
	var h history
	recs := h.noisy(100, 200, 200)
	mustAppend(t, l, recs)
	opened = 0
	content(t, l)
	for position, read := l.Scrub(ScrubPosition{}, 1000); read > 0; {
		position, read = l.Scrub(position, 1000)
	}
	if opened < 2 {
		t.Fatalf("the readers opened %d files, want those of the full segments", opened)
	}
	require.NoError(t, l.TruncateAfter(recs[60].Zxid))
	require.NoError(t, l.TrimThrough(recs[30].Zxid))
	require.NoError(t, l.ResetTo(h.last, h.chain))
	require.NoError(t, l.Close())
}

// The writer goes on while a reader waits in open. What the reader then finds under the name is no damage.
func TestSegmentIsRemovedWhileItIsOpened(t *testing.T) {
	var inOpen func()
	l, _ := mustOpen(t, vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, _ string) error {
		if do := inOpen; op == vfs.OpOpen && do != nil {
			inOpen = nil
			do()
		}
		return nil
	}}, smallSegments())
	var h history
	recs := h.noisy(100, 200, 200)
	mustAppend(t, l, recs)

	inOpen = func() { require.NoError(t, l.TrimThrough(recs[30].Zxid)) }
	if _, err := l.Read(0, 1000, nil); !errors.Is(err, ErrTrimmed) {
		t.Errorf("a read of a segment that was trimmed returned %v", err)
	}
	inOpen = func() { require.NoError(t, l.TruncateAfter(recs[35].Zxid)) }
	got, err := l.Read(recs[34].Zxid, 1, nil)
	if err == nil && string(got) != string(recs[35].Raw) {
		t.Error("a read of a segment that was replaced returned other records")
	}
	if err != nil && !errors.Is(err, ErrTrimmed) {
		t.Errorf("a read of a segment that was replaced returned %v", err)
	}
	require.NoError(t, l.Damage().Err)
	require.NoError(t, l.Close())
}
