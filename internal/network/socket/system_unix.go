//go:build unix

package socket

import (
	"cmp"
	"errors"
	"os"
	"syscall"
)

// rawCalls is true because sockets are non-blocking on Unix, so this package can make system calls on them directly.
const rawCalls = true

func peek(raw syscall.RawConn, b []byte) (n int, err error) {
	var failed error
	err = raw.Read(func(fd uintptr) bool {
		n, _, failed = syscall.Recvfrom(int(fd), b, syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		return !errors.Is(failed, syscall.EAGAIN)
	})
	return n, cmp.Or(err, failed)
}

// CloseWrite shuts down the sending side, like net.TCPConn.
func (c *accepted) CloseWrite() error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var failed error
	if err := raw.Control(func(fd uintptr) { failed = syscall.Shutdown(int(fd), syscall.SHUT_WR) }); err != nil {
		return err
	}
	return os.NewSyscallError("shutdown", failed)
}
