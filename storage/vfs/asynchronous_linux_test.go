package vfs

import (
	"errors"
	"os"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"
)

func ringFor(t *testing.T) *aioContext {
	t.Helper()
	r := aioContexts.acquire()
	if r == nil {
		t.Skip("this system does not support asynchronous syncs (io_setup)")
	}
	return r
}

// TestAsynchronousSync: the result of one fsync must not be taken for that of the next.
func TestAsynchronousSync(t *testing.T) {
	r := ringFor(t)
	defer aioContexts.release(r)
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	in, out, err := os.Pipe()
	require.NoError(t, err)
	defer func() { require.NoError(t, errors.Join(in.Close(), out.Close())) }()
	for range 3 {
		_, err = f.WriteString("more")
		require.NoError(t, err)
		require.NoError(t, r.fsync(f.Fd()))
		if err := r.fsync(in.Fd()); !errors.Is(err, errNotSubmitted) {
			t.Fatalf("sync of a pipe: got %v, want errNotSubmitted", err)
		}
	}
	fd := f.Fd()
	require.NoError(t, f.Close())
	if err := r.fsync(fd); !errors.Is(err, unix.EBADF) {
		t.Fatalf("sync of a closed file: got %v, want EBADF", err)
	}
}

// TestRingsAreReused: there are never more rings than concurrent fsyncs.
func TestRingsAreReused(t *testing.T) {
	aioContexts.release(ringFor(t))
	const writers, rounds = 4, 50
	var all sync.WaitGroup
	for range writers {
		all.Go(func() {
			f, err := OS{}.Create(filepath.Join(t.TempDir(), "file"))
			for i := 0; err == nil && i < rounds; i++ {
				_, err = f.WriteAt([]byte("x"), int64(i))
				err = errors.Join(err, f.Sync())
			}
			err = errors.Join(err, f.Close())
			assert.NoError(t, err)
		})
	}
	all.Wait()
	aioContexts.mu.Lock()
	defer aioContexts.mu.Unlock()
	if n := len(aioContexts.free); n == 0 || n > writers {
		t.Fatalf("got %d rings for %d writers", n, writers)
	}
}

// TestFailedSyncIsReported: a failed fsync must not be retried, because that would succeed
// although the data is lost.
func TestFailedSyncIsReported(t *testing.T) {
	r := aioContext{outcome: ioEvent{result: -int64(unix.EIO)}}
	if err := r.fsyncResult(1, 0); !errors.Is(err, unix.EIO) {
		t.Errorf("got %v, want EIO", err)
	}
	if err := r.fsyncResult(0, 0); !errors.Is(err, errNoOutcome) {
		t.Errorf("without a result: got %v", err)
	}
	broken := ringFor(t)
	f, err := OS{}.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	require.NoError(t, broken.event.Close()) // last, so that its number stays free
	aioContexts.release(broken)
	if err := f.Sync(); err == nil {
		t.Error("a failed sync was repeated with fdatasync")
	}
	require.NoError(t, f.Sync()) // with another ring
	require.NoError(t, f.Close())
}

// TestZeroFillKeepsContent: it replaces fallocate on file systems that do not support it.
func TestZeroFillKeepsContent(t *testing.T) {
	f, err := os.Create(filepath.Join(t.TempDir(), "file"))
	require.NoError(t, err)
	_, err = f.WriteString("abc")
	require.NoError(t, err)
	require.NoError(t, zeroFill(f, 3, 3<<20))
	b, err := os.ReadFile(f.Name())
	require.NoError(t, err)
	if string(b[:4]) != "abc\x00" || len(b) != 3<<20 {
		t.Errorf("got %d bytes, %q...", len(b), b[:4])
	}
	require.NoError(t, f.Close())
}
