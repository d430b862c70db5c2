package vfs

import (
	"errors"
	"io/fs"
	"syscall"

	"github.com/zabkeeper/zabkeeper/internal/system/errno"
)

// ErrInUse marks the failure of an operation on a file that another program has open. Nothing has
// changed, and a later attempt may succeed. Only Windows refuses operations for that reason.
var ErrInUse = errors.New("another program has the file open")

// IsOutOfResources reports whether an operation failed only because the machine has run out of file descriptors, memory or disk
// space. Then nothing was lost, and the caller may repeat the operation. IsOutOfResources always returns false for a failed Sync
// (rule failed-sync-is-final).
func IsOutOfResources(err error) bool {
	var pathErr *fs.PathError
	if errors.As(err, &pathErr) && pathErr.Op == opSync {
		return false
	}
	return IsDiskFull(err) || errno.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) ||
		errno.Is(err, syscall.ENOMEM)
}

// IsDiskFull reports whether the disk is full, or the user's quota is used up.
func IsDiskFull(err error) bool { return errno.IsDiskFull(err) }

// opSync is the Op of a PathError from a failed fsync, as in package os.
const opSync = "sync"
