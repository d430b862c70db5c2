//go:build !linux && !darwin && !freebsd

package resources

// DiskSpace returns zeros, because the space is unknown on this system.
func DiskSpace(string) (free, size int64) { return 0, 0 }
