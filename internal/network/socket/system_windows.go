package socket

import (
	"cmp"
	"errors"
	"net"
	"net/netip"
	"syscall"

	"golang.org/x/sys/windows"
)

// rawCalls is false because Go's sockets block on Windows. Connections are served by their own methods, and nothing reaches
// ReadNow, writeNow or acceptNow.
const rawCalls = false

// ReadNow is not supported.
func ReadNow(uintptr, []byte) (int, error) { return 0, errors.ErrUnsupported }

type gather struct{}

func (gather) writeNow(uintptr, net.Buffers) (int, error) { return 0, errors.ErrUnsupported }

func acceptNow(uintptr) (int, netip.AddrPort, error) {
	return -1, netip.AddrPort{}, errors.ErrUnsupported
}

func peek(raw syscall.RawConn, b []byte) (int, error) {
	var n uint32
	var failed error
	readable := false
	err := raw.Read(func(fd uintptr) bool {
		if !readable { // Go waits for input and calls again
			readable = true
			return false
		}
		flags := uint32(windows.MSG_PEEK)
		failed = windows.WSARecv(windows.Handle(fd), &windows.WSABuf{Len: uint32(len(b)), Buf: &b[0]}, 1, &n, &flags, nil, nil)
		return true
	})
	return int(n), cmp.Or(err, failed)
}
