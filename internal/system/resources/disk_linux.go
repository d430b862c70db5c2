package resources

import (
	"cmp"
	"syscall"
)

// spaceOf counts in Frsize. Bsize is only the preferred size of a transfer, and 256 times as large on Docker Desktop's mounts.
func spaceOf(s *syscall.Statfs_t) (free, size int64) {
	unit := cmp.Or(s.Frsize, s.Bsize) // old versions of gVisor report no Frsize
	return blockBytes(s.Bavail, unit), blockBytes(s.Blocks, unit)
}
