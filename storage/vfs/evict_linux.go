package vfs

import "golang.org/x/sys/unix"

// EvictFromPageCache asks the system to drop a part of a file from its cache, so that the next read shows what the disk has.
func EvictFromPageCache(f File, offset, length int64) {
	if file, ok := f.(osFile); ok && length > 0 {
		_ = unix.Fadvise(int(file.Fd()), offset, length, unix.FADV_DONTNEED) // only a hint
	}
}
