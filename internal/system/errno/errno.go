// Package errno recognizes errors of the system by their Unix names on every system. On Windows, Go's syscall.ENOSPC and
// similar constants are made-up numbers that no system call returns.
package errno

import (
	"errors"
	"io/fs"
	"runtime"
	"slices"
	"syscall"
)

// onWindows has the codes that Windows returns instead, from winerror.h.
var onWindows = map[syscall.Errno][]syscall.Errno{
	syscall.EINVAL:        {1, 87},           // ERROR_INVALID_FUNCTION, ERROR_INVALID_PARAMETER
	syscall.EROFS:         {19},              // ERROR_WRITE_PROTECT
	syscall.ENOSPC:        {39, 112},         // ERROR_HANDLE_DISK_FULL, ERROR_DISK_FULL
	syscall.EDQUOT:        {1295},            // ERROR_DISK_QUOTA_EXCEEDED
	syscall.EMFILE:        {4, 10024},        // ERROR_TOO_MANY_OPEN_FILES, WSAEMFILE
	syscall.ENOMEM:        {8, 14},           // ERROR_NOT_ENOUGH_MEMORY, ERROR_OUTOFMEMORY
	syscall.EPIPE:         {109, 232, 10053}, // ERROR_BROKEN_PIPE, ERROR_NO_DATA, WSAECONNABORTED
	syscall.EACCES:        {10013},           // WSAEACCES
	syscall.EADDRINUSE:    {10048},           // WSAEADDRINUSE
	syscall.EADDRNOTAVAIL: {10049},           // WSAEADDRNOTAVAIL
	syscall.ECONNRESET:    {64, 10054},       // ERROR_NETNAME_DELETED, WSAECONNRESET
	syscall.ECONNREFUSED:  {1225, 10061},     // ERROR_CONNECTION_REFUSED, WSAECONNREFUSED
}

// Is is errors.Is for an error of the system.
func Is(err error, unix syscall.Errno) bool { return is(runtime.GOOS, err, unix) }

func is(system string, err error, unix syscall.Errno) bool {
	if errors.Is(err, unix) {
		return true
	}
	code, found := errors.AsType[syscall.Errno](err)
	return found && system == "windows" && slices.Contains(onWindows[unix], code)
}

// NotADirectory reports whether an error says that a path leads through a file instead of a directory. It is always
// false on Windows, where ENOTDIR is also the code for a missing directory, and so proves nothing.
func NotADirectory(err error) bool {
	return errors.Is(err, syscall.ENOTDIR) && !errors.Is(err, fs.ErrNotExist)
}

// IsFsyncUnsupported reports whether the fsync of a directory has failed because it is not possible there, and not because of the disk: the
// user may not read the directory, or its file system has no such operation, like autofs and squashfs.
func IsFsyncUnsupported(err error) bool {
	return errors.Is(err, fs.ErrPermission) || errors.Is(err, errors.ErrUnsupported) || Is(err, syscall.EINVAL) || Is(err, syscall.EROFS)
}

// IsDiskFull reports whether the disk is full, or a quota is used up. Some volumes, such as those of CephFS and ZFS,
// report only the latter.
func IsDiskFull(err error) bool { return Is(err, syscall.ENOSPC) || Is(err, syscall.EDQUOT) }
