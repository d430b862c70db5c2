package vfs

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

// TestWriteRing: a write that fails, or is not complete, leaves the fsync to the caller, who can find out why. The next use
// of the ring gets its own result.
func TestWriteRing(t *testing.T) {
	r := writeRings.acquire()
	if r == nil {
		t.Skip("this system does not support io_uring")
	}
	defer writeRings.release(r)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	read, err := os.Open(f.Name())
	require.NoError(t, err)
	full, err := os.OpenFile("/dev/full", os.O_WRONLY, 0)
	require.NoError(t, err)
	in, out, err := os.Pipe()
	require.NoError(t, err)
	_, err = unix.FcntlInt(out.Fd(), unix.F_SETPIPE_SZ, 4096)
	require.NoError(t, err)
	require.NoError(t, unix.SetNonblock(int(out.Fd()), true))
	b := bytes.Repeat([]byte("0123456789"), 1000)
	for i := range 9 {
		require.NoError(t, r.writeAndFsync(f.Fd(), b, int64(i*len(b))))
		for name, fd := range map[string]uintptr{"file open for reading": read.Fd(), "full disk": full.Fd()} {
			if err := r.writeAndFsync(fd, b, 0); !errors.Is(err, errNotSubmitted) {
				t.Errorf("%s: got %v, want errNotSubmitted", name, err)
			}
		}
	}
	if err := r.writeAndFsync(out.Fd(), b, 0); !errors.Is(err, errNotSubmitted) { // the pipe takes only a part
		t.Errorf("short write: got %v, want errNotSubmitted", err)
	}
	got, err := os.ReadFile(f.Name())
	require.NoError(t, err)
	if !bytes.Equal(got, bytes.Repeat(b, 9)) {
		t.Errorf("the file has %d other bytes", len(got))
	}
	fd := int(r.fd)
	r.fd = in.Fd() // the kernel refuses both
	if err := r.writeAndFsync(f.Fd(), b, 0); !errors.Is(err, errNotSubmitted) {
		t.Errorf("refused: got %v, want errNotSubmitted", err)
	}
	r.fd = uintptr(fd)
	require.NoError(t, r.writeAndFsync(f.Fd(), b, 0))
	require.NoError(t, errors.Join(f.Close(), read.Close(), full.Close(), in.Close(), out.Close()))
}

// TestWriteSyncIsDoneOnlyAfterASync: the log acknowledges a write for which done is true.
func TestWriteSyncIsDoneOnlyAfterASync(t *testing.T) {
	requireNotDone := func(name string) {
		f, err := OS{}.OpenWrite(name)
		require.NoError(t, err)
		defer f.Close()
		done, err := f.(SyncWriter).WriteSync([]byte("record"), 0)
		require.NoError(t, err)
		require.False(t, done, name)
	}
	requireNotDone("/dev/full")
	turnOff(t, &writeRings)
	requireNotDone(os.DevNull)
}
