package zkfiles

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// TestPurge: what remains is one log before the oldest snapshot, and everything after it.
func TestPurge(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"log.1", "log.10", "log.20", "log.21", "log.30", "snapshot.0", "snapshot.f", "snapshot.20", "snapshot.2f", ClosedLog} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), nil, 0o600))
	}
	for _, want := range []int{4, 0} {
		d, err := Find(dir, "")
		require.NoError(t, err)
		if removed, err := d.Purge(2); removed != want || err != nil {
			t.Errorf("removed %d files, want %d; %v", removed, want, err)
		}
	}
	var left []string
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		left = append(left, e.Name())
	}
	if want := []string{"log.20", "log.21", "log.30", ClosedLog, "snapshot.20", "snapshot.2f"}; !slices.Equal(left, want) {
		t.Errorf("got %q, want %q", left, want)
	}
}

// TestTail checks that CopyTail copies all transactions after a given one, also from several logs, exactly as the leader sent them.
func TestTail(t *testing.T) {
	directory, err := Find("testdata/3.9.6", "")
	require.NoError(t, err)
	every := entries(t, "testdata/3.9.6", 0)
	for i, entry := range every {
		var copied bytes.Buffer
		if err := directory.CopyTail(&copied, zxidOf(t, entry)); err != nil || !HasLogMagic(copied.Bytes()) {
			t.Fatalf("after transaction %d: %v", i, err)
		}
		var got [][]byte
		require.NoError(t, ReadTail(&copied, func(_ int64, entry []byte) { got = append(got, entry) }))
		if !slices.EqualFunc(got, every[i+1:], bytes.Equal) {
			t.Errorf("after transaction %d, there are %d, want %d", i, len(got), len(every)-i-1)
		}
	}
	if err := directory.CopyTail(io.Discard, 0x7000); !errors.Is(err, ErrMissing) {
		t.Errorf("an unknown transaction: %v", err)
	}
}

// TestPowerCutWhileRemoving: after a cut at any point, the files can be read, and the work can be repeated.
func TestPowerCutWhileRemoving(t *testing.T) {
	const sample = "testdata/3.9.6"
	every := entries(t, sample, 0)
	for last, work := range map[int64]func(*Directory) error{
		5:                              func(directory *Directory) error { return directory.Truncate(5) },
		zxidOf(t, every[len(every)-1]): func(directory *Directory) error { _, err := directory.Purge(1); return err },
	} {
		for at, done := 0, false; !done; at++ {
			mem, changes := vfs.NewMemory(), 0
			err := errors.Join(mem.MkdirAll("/zk"), mem.SyncDir("/"))
			names, _ := vfs.OS{}.List(sample)
			for _, name := range names {
				b, _ := os.ReadFile(filepath.Join(sample, name))
				err = errors.Join(err, vfs.WriteFile(mem, "/zk/"+name, b))
			}
			directory, findErr := FindOn(vfs.Faulty{Base: mem, Hook: func(op vfs.Op, _ string) error {
				if op.ModifiesDisk() {
					changes++
				}
				return map[bool]error{true: vfs.ErrPowerCut}[changes > at]
			}}, "/zk", "")
			err = errors.Join(err, findErr)
			require.NoError(t, err)
			done = work(directory) == nil
			after := mem.CloneAfterPowerCut(rand.New(rand.NewPCG(1, uint64(at))))
			directory, _ = FindOn(after, "/zk", "")
			if found, err := directory.Verify(); err != nil || found.Zxid < last || done && found.Zxid != last {
				t.Fatalf("cut at %d: the files end at 0x%x, want 0x%x: %v", at, found.Zxid, last, err)
			}
			if err := work(directory); err != nil {
				t.Fatalf("cut at %d: again: %v", at, err)
			}
		}
	}
}
