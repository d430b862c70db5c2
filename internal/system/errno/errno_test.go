package errno

import (
	"io/fs"
	"syscall"
	"testing"
)

func TestCodesOfWindows(t *testing.T) {
	const diskFull = syscall.Errno(112) // on Linux, this is EHOSTDOWN
	err := &fs.PathError{Op: "write", Path: "log", Err: diskFull}
	if !is("windows", err, syscall.ENOSPC) || is("windows", err, syscall.ECONNREFUSED) || is("linux", err, syscall.ENOSPC) {
		t.Error("the code must mean a full disk, and only on Windows")
	}
	if !is("linux", &fs.PathError{Err: syscall.ENOSPC}, syscall.ENOSPC) || is("windows", nil, syscall.ENOSPC) {
		t.Error("the result differs from errors.Is")
	}
}
