//go:build unix && !linux

package socket

import (
	"errors"
	"syscall"
)

// hungUp sees the end of the stream only if no unread bytes precede it.
func hungUp(fd uintptr) bool {
	var next [1]byte
	n, _, err := syscall.Recvfrom(int(fd), next[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
	if err != nil {
		return errors.Is(err, syscall.ECONNRESET)
	}
	return n == 0
}

func undelivered(uintptr) int { return 0 }
