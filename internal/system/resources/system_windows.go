package resources

import "io/fs"

// Descriptors returns 0, because Windows has no such limit.
func Descriptors() int { return 0 }

// Owner returns -1 for both, as os.Getuid does on Windows.
func Owner(fs.FileInfo) (user, group int) { return -1, -1 }
