//go:build !linux

package vfs

// EvictFromPageCache does nothing on this system, so reads may come from its cache.
func EvictFromPageCache(File, int64, int64) {}
