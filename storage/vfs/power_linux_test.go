package vfs

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/internal/files/atomicfile"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
)

// The simulator has its own disk, so only these tests show that each way to fsync reaches a real one. A server uses the first way that
// its kernel allows.

// syncedContent is long enough for an fsync to overtake its write, if nothing orders the two.
var syncedContent = bytes.Repeat([]byte("acknowledged"), 100_000)

var waysToSync = map[string]func(t *testing.T, f File) error{
	"io_uring": func(t *testing.T, f File) error {
		done, err := f.(SyncWriter).WriteSync(syncedContent, 0)
		if writeRings.unsupported {
			t.Skip("this system does not support io_uring")
		}
		require.True(t, done)
		return err
	},
	"io_submit": func(t *testing.T, f File) error {
		aioContexts.release(ringFor(t))
		return writeThenSync(t, f)
	},
	"fdatasync": func(t *testing.T, f File) error {
		turnOff(t, &aioContexts)
		return writeThenSync(t, f)
	},
}

// turnOff imitates a kernel that forbids a kind of ring.
func turnOff[R any](t *testing.T, pool *ringPool[R]) {
	free, unsupported := pool.free, pool.unsupported
	pool.free, pool.unsupported = nil, true
	t.Cleanup(func() { pool.free, pool.unsupported = free, unsupported })
}

func writeThenSync(t *testing.T, f File) error {
	_, err := f.WriteAt(syncedContent, 0)
	require.NoError(t, err)
	return f.Sync()
}

// TestSyncsReachTheKernel needs no root: the kernel refuses to fsync these files, and only a real fsync can report that.
func TestSyncsReachTheKernel(t *testing.T) {
	for name, writeAndSync := range waysToSync {
		t.Run(name, func(t *testing.T) {
			f, err := OS{}.OpenWrite(os.DevNull)
			require.NoError(t, err)
			defer f.Close()
			require.ErrorIs(t, writeAndSync(t, f), unix.EINVAL)
		})
	}
	require.ErrorIs(t, OS{}.SyncDir("/proc"), unix.EINVAL)
	require.ErrorIs(t, syncOpenDir(t, "/proc"), unix.EINVAL)
}

func syncOpenDir(t *testing.T, name string) error {
	dir, err := OS{}.OpenDir(name)
	require.NoError(t, err)
	defer dir.Close()
	return dir.Sync()
}

// survivesPowerCut reports whether a file has syncedContent after a power cut, which follows write.
func survivesPowerCut(t *testing.T, write func(file string)) bool {
	disks.Need(t)
	disk := disks.NewImage(t, 32)
	file := filepath.Join(disk.Dir, "file")
	write(file)
	disk.CutPower()
	disk.RestorePower()
	content, err := os.ReadFile(file)
	return err == nil && bytes.Equal(content, syncedContent)
}

func TestPowerCutKeepsSyncedContent(t *testing.T) {
	for name, writeAndSync := range waysToSync {
		t.Run(name, func(t *testing.T) {
			require.True(t, survivesPowerCut(t, func(file string) {
				f, err := OS{}.Create(file)
				require.NoError(t, err)
				defer f.Close()
				require.NoError(t, OS{}.SyncDir(filepath.Dir(file)))
				require.NoError(t, writeAndSync(t, f))
			}))
		})
	}
}

func TestPowerCutKeepsSyncedNames(t *testing.T) {
	require.True(t, survivesPowerCut(t, func(file string) {
		require.NoError(t, WriteFile(OS{}, file, syncedContent))
	}))
	require.True(t, survivesPowerCut(t, func(file string) {
		require.NoError(t, atomicfile.WriteFile(file, syncedContent, 0o600))
	}))
	require.True(t, survivesPowerCut(t, func(file string) {
		require.NoError(t, WriteFile(OS{}, file+".old", syncedContent))
		require.NoError(t, OS{}.Rename(file+".old", file))
		require.NoError(t, syncOpenDir(t, filepath.Dir(file)))
	}))
}

// TestPowerCutLosesUnsyncedContent shows that the other tests can fail. It tries again if an fsync of the whole machine has intervened.
func TestPowerCutLosesUnsyncedContent(t *testing.T) {
	write := func(file string) {
		require.NoError(t, os.WriteFile(file, syncedContent, 0o600))
		require.NoError(t, OS{}.SyncDir(filepath.Dir(file)))
	}
	for range 3 {
		if !survivesPowerCut(t, write) {
			return
		}
	}
	t.Fatal("the power cuts lose nothing")
}
