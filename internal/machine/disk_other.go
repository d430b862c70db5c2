//go:build !linux && !darwin && !freebsd

package machine

// DiskSpace returns 0 twice, because it is unknown on this system.
func DiskSpace(string) (free, size int64) { return 0, 0 }
