//go:build !linux && !darwin && !freebsd

package resources

// DiskSpace returns zeros, because the space is unknown on this system.
func DiskSpace(string) (free, size int64) { return 0, 0 }

// Device returns 0, because devices are unknown on this system.
func Device(string) uint64 { return 0 }
