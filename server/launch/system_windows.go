package launch

import (
	"errors"
	"syscall"

	"golang.org/x/sys/windows"
)

func becomeUser(int) error { return errors.ErrUnsupported }

func belongsTo(string, int) bool { return false }

// detachedProcAttr makes a program independent of the console.
func detachedProcAttr() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{CreationFlags: windows.DETACHED_PROCESS | windows.CREATE_NEW_PROCESS_GROUP}
}
