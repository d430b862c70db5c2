//go:build linux

package disks

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"testing"
	"time"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	// shutdownRequest is EXT4_IOC_SHUTDOWN. With the argument withoutFlush it acts like a power cut: nothing more is
	// written, not even the journal.
	shutdownRequest = 0x8004587d
	withoutFlush    = 2

	unmountTries = 100
	dirPrefix    = "zabkeeper-disk"
)

// Image is an ext4 file system in a file.
type Image struct {
	t    testing.TB
	file string
	Dir  string // where it is mounted
}

// Need skips the test if the machine lacks something that this package needs. In CI, the test fails instead.
func Need(t testing.TB) {
	t.Helper()
	if what := missingRequirement(); what != "" {
		processes.Need(t, what, false)
	}
}

var programs = []string{"mkfs.ext4", "mount", "strace"}

var missingRequirement = sync.OnceValue(func() string {
	if what := processes.Lacking(programs...); what != "" {
		return what
	}
	devices, _ := filepath.Glob("/dev/loop[0-9]*")
	if _, err := os.Stat("/dev/loop-control"); err != nil && len(devices) == 0 {
		return "loop devices"
	}
	return ""
})

// NewImage creates and mounts a file system of this size.
func NewImage(t testing.TB, megabytes int) *Image {
	t.Helper()
	sweep()
	return newImage(t, temporary(t), megabytes)
}

// newImage creates the file of an image in dir.
func newImage(t testing.TB, dir string, megabytes int) *Image {
	t.Helper()
	image := &Image{t: t, file: filepath.Join(dir, "image"), Dir: filepath.Join(temporary(t), "mounted")}
	f, err := os.Create(image.file)
	if err == nil {
		err = errors.Join(f.Truncate(int64(megabytes)<<20), f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	processes.Must(t, "mkfs.ext4", "-q", "-F", "-m", "0", "-J", "size=4", image.file)
	t.Cleanup(image.unmount)
	image.mount()
	return image
}

// temporary creates a directory whose name contains the number of this process.
func temporary(t testing.TB) string {
	t.Helper()
	dir, err := os.MkdirTemp("", fmt.Sprintf("%s-%d-", dirPrefix, os.Getpid())) //nolint:usetesting // sweep reads the name
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(dir) })
	return dir
}

func (d *Image) mount() {
	d.t.Helper()
	if err := os.Mkdir(d.Dir, 0o755); err != nil {
		d.t.Fatal(err)
	}
	processes.Must(d.t, "mount", "-o", "loop", d.file, d.Dir)
}

// unmount unmounts the image and removes the mount point. Removing the mount point also detaches the copies of the
// mount in other mount namespaces. If such a copy remained, the next mount would get the same file system back, even
// one that CutPower has shut down.
func (d *Image) unmount() {
	d.t.Helper()
	unmount(d.t, d.Dir)
	if err := os.Remove(d.Dir); err != nil {
		d.t.Error(err)
	}
}

// unmount retries, because a process that was just killed may still be closing its files.
func unmount(t testing.TB, dir string) {
	t.Helper()
	for try := 1; ; try++ {
		err := unix.Unmount(dir, 0)
		if err == nil || errors.Is(err, unix.EINVAL) {
			return
		}
		if try == unmountTries {
			t.Errorf("unmount %s: %v", dir, err)
			return
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// CutPower discards everything that was not synced. From then on every operation on the file system fails. No process
// may be syncing at that moment, because the kernel may report success for lost data.
func (d *Image) CutPower() {
	d.t.Helper()
	f, err := os.Open(d.Dir)
	if err != nil {
		d.t.Fatal(err)
	}
	defer func() { _ = f.Close() }()
	how := uint32(withoutFlush)
	if _, _, errno := unix.Syscall(unix.SYS_IOCTL, f.Fd(), shutdownRequest, uintptr(unsafe.Pointer(&how))); errno != 0 {
		d.t.Fatalf("shut %s down: %v", d.Dir, errno)
	}
}

// RestorePower mounts the file system again, as a reboot does. No process may have open files on it.
func (d *Image) RestorePower() {
	d.t.Helper()
	d.unmount()
	d.mount()
}

// ReadOnly makes the file system read-only or writable. No process may have files open for writing on it.
func (d *Image) ReadOnly(yes bool) {
	d.t.Helper()
	processes.Must(d.t, "mount", "-o", map[bool]string{true: "remount,ro", false: "remount,rw"}[yes], d.Dir)
}

// Repair checks and repairs the file system, and mounts it again.
func (d *Image) Repair() {
	d.t.Helper()
	d.unmount()
	// Status 1 and 2 say that errors were corrected.
	_, err := processes.Command("", "e2fsck", "-fy", d.file)
	var exit *exec.ExitError
	if err != nil && (!errors.As(err, &exit) || exit.ExitCode() > 2) {
		d.t.Fatal(err)
	}
	d.mount()
}

// NewMemory mounts a file system in memory, and returns its directory.
func NewMemory(t testing.TB, megabytes int) string {
	t.Helper()
	sweep()
	dir := filepath.Join(temporary(t), "mounted")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	processes.Must(t, "mount", "-t", "tmpfs", "-o", fmt.Sprintf("size=%dm", megabytes), "tmpfs", dir)
	t.Cleanup(func() { unmount(t, dir) })
	return dir
}

// NewThin creates a thinly provisioned disk: an image that is stored in a smaller tmpfs. The second result is the
// directory of that tmpfs. When the tmpfs is full, the kernel cannot write new blocks back, and the next sync fails,
// once.
func NewThin(t testing.TB, megabytes, backingMegabytes int) (d *Image, below string) {
	t.Helper()
	below = NewMemory(t, backingMegabytes)
	return newImage(t, below, megabytes), below
}

// Fill fills a file system with one file. The returned function removes the file.
func Fill(t testing.TB, dir string) (free func()) {
	t.Helper()
	name := filepath.Join(dir, "filler")
	f, err := os.Create(name)
	if err != nil && !errors.Is(err, unix.ENOSPC) {
		t.Fatal(err)
	}
	if err == nil {
		for size := 1 << 20; size >= 512; {
			if _, err := f.Write(make([]byte, size)); errors.Is(err, unix.ENOSPC) {
				size /= 2
			} else if err != nil {
				t.Fatal(err)
			}
		}
		if err := f.Close(); err != nil && !errors.Is(err, io.ErrClosedPipe) {
			t.Fatal(err)
		}
	}
	return func() {
		if err := os.Remove(name); err != nil && !errors.Is(err, os.ErrNotExist) {
			t.Error(err)
		}
	}
}

// sweep unmounts and removes the file systems of processes that no longer run.
func sweep() {
	left, _ := filepath.Glob(filepath.Join(os.TempDir(), dirPrefix+"-*"))
	for _, dir := range left {
		if !processes.Abandoned(filepath.Base(dir), dirPrefix+"-") {
			continue
		}
		if err := unix.Unmount(filepath.Join(dir, "mounted"), unix.MNT_DETACH); err == nil ||
			errors.Is(err, unix.EINVAL) || errors.Is(err, unix.ENOENT) {
			_ = os.RemoveAll(dir)
		}
	}
}
