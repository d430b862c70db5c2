//go:build linux || darwin || freebsd

package resources

import "syscall"

// DiskSpace returns how many bytes an ordinary user can still fill on the file system that has dir, and the size of
// that file system. It has no timeout, so it may block while the disk hangs.
func DiskSpace(dir string) (free, size int64) {
	var s syscall.Statfs_t
	if syscall.Statfs(dir, &s) != nil {
		return 0, 0
	}
	return blockBytes(s.Bavail, s.Bsize), blockBytes(s.Blocks, s.Bsize)
}

// blockBytes multiplies fields whose types differ between systems.
func blockBytes[N, S int32 | uint32 | int64 | uint64](blocks N, size S) int64 {
	return max(0, int64(blocks)) * int64(size)
}

// Device returns the number of the device that has this file or directory; 0 if it is unknown.
func Device(path string) uint64 {
	var s syscall.Stat_t
	if syscall.Stat(path, &s) != nil {
		return 0
	}
	return deviceNumber(s.Dev)
}

// deviceNumber converts a field whose type differs between systems.
func deviceNumber[N int32 | uint32 | uint64](device N) uint64 { return uint64(device) }
