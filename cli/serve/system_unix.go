//go:build unix

package serve

import (
	"errors"
	"syscall"
)

func becomeUser(user int) error {
	return errors.Join(syscall.Setgroups(nil), syscall.Setgid(user), syscall.Setuid(user))
}

// detached makes a program independent of the terminal.
func detached() *syscall.SysProcAttr { return &syscall.SysProcAttr{Setsid: true} }
