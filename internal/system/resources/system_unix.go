//go:build unix

package resources

import (
	"io/fs"
	"math"
	"syscall"
)

// Descriptors returns how many files and connections the process may have open. Go's runtime has raised the soft
// limit to the hard one when the process started.
func Descriptors() int {
	var l syscall.Rlimit
	if syscall.Getrlimit(syscall.RLIMIT_NOFILE, &l) != nil || l.Cur > math.MaxInt32 {
		return 0
	}
	return int(l.Cur)
}

// Owner returns the user and group of a file. Both are -1 on a system without such numbers, as os.Getuid is.
func Owner(info fs.FileInfo) (user, group int) {
	s, ok := info.Sys().(*syscall.Stat_t)
	if !ok {
		return -1, -1
	}
	return int(s.Uid), int(s.Gid)
}
