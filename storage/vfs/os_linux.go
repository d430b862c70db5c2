package vfs

import (
	"errors"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

func fdatasync(f *os.File) error {
	if ring := aioContexts.acquire(); ring != nil {
		err := ring.fsync(f.Fd())
		runtime.KeepAlive(f)
		if err == nil || errors.Is(err, errNotSubmitted) {
			aioContexts.release(ring)
		}
		if !errors.Is(err, errNotSubmitted) {
			return err
		}
	}
	for {
		if err := unix.Fdatasync(int(f.Fd())); err != unix.EINTR {
			return err
		}
	}
}

func allocate(f *os.File, from, to int64) error {
	for {
		err := unix.Fallocate(int(f.Fd()), 0, from, to-from)
		switch {
		case err == unix.EINTR:
		case errors.Is(err, unix.EOPNOTSUPP), errors.Is(err, unix.ENOSYS):
			return zeroFill(f, from, to)
		default:
			return err
		}
	}
}
