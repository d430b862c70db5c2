//go:build linux && !race

package socket

import (
	"encoding/binary"
	"net"
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// The calls below never wait, because the descriptor is non-blocking. So they bypass Go's scheduler, which would
// prepare for a blocking call (design note "Sockets and the log bypass the Go scheduler"). They use the socket-specific
// system calls, because read(2) and writev(2) first pass through the kernel's checks for files.

// ReadNow calls recv(2) on a non-blocking socket, and repeats it if a signal interrupts it. It
// returns 0 and no error at the end of the stream, and EAGAIN if there is nothing to read yet.
func ReadNow(fd uintptr, b []byte) (int, error) {
	if len(b) == 0 {
		return 0, nil
	}
	for {
		n, _, e := syscall.RawSyscall6(unix.SYS_RECVFROM, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)), 0, 0, 0)
		if e != syscall.EINTR {
			return outcome(n, e)
		}
	}
}

// piecesMax is the maximum number of pieces in one call (IOV_MAX).
const piecesMax = 1024

// gather keeps the I/O vectors of writeNow, so that the next call can reuse their memory.
type gather struct{ vectors []unix.Iovec }

// writeNow calls sendmsg(2) with the first pieces, and repeats it if a signal interrupts it. The
// first piece must not be empty.
func (g *gather) writeNow(fd uintptr, pieces net.Buffers) (int, error) {
	if len(pieces) == 1 {
		return sendNow(fd, pieces[0])
	}
	g.vectors = g.vectors[:0]
	for _, p := range pieces {
		if len(g.vectors) == piecesMax {
			break
		}
		if len(p) > 0 {
			v := unix.Iovec{Base: &p[0]}
			v.SetLen(len(p))
			g.vectors = append(g.vectors, v)
		}
	}
	defer clear(g.vectors) // let the garbage collector free what was sent
	message := unix.Msghdr{Iov: &g.vectors[0]}
	message.SetIovlen(len(g.vectors))
	for {
		n, _, e := syscall.RawSyscall(unix.SYS_SENDMSG, fd, uintptr(unsafe.Pointer(&message)), syscall.MSG_NOSIGNAL)
		if e != syscall.EINTR {
			return outcome(n, e)
		}
	}
}

// sendNow is writeNow for one piece, for which the kernel need not copy a header and a list.
func sendNow(fd uintptr, b []byte) (int, error) {
	for {
		n, _, e := syscall.RawSyscall6(unix.SYS_SENDTO, fd, uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)),
			syscall.MSG_NOSIGNAL, 0, 0)
		if e != syscall.EINTR {
			return outcome(n, e)
		}
	}
}

// acceptNow calls accept4(2) on a non-blocking listener, and repeats it if a signal interrupts it. It returns
// EAGAIN if no connection is waiting. The new descriptor is non-blocking, close-on-exec, and has TCP_NODELAY.
func acceptNow(fd uintptr) (int, netip.AddrPort, error) {
	var from syscall.RawSockaddrInet6 // also large enough for IPv4
	var conn uintptr
	for {
		size := uint32(unsafe.Sizeof(from))
		n, _, e := syscall.RawSyscall6(syscall.SYS_ACCEPT4, fd, uintptr(unsafe.Pointer(&from)),
			uintptr(unsafe.Pointer(&size)),
			syscall.SOCK_NONBLOCK|syscall.SOCK_CLOEXEC, 0, 0)
		if e == syscall.EINTR {
			continue
		}
		if e != 0 {
			return -1, netip.AddrPort{}, e
		}
		conn = n
		break
	}
	on := int32(1)
	_, _, e := syscall.RawSyscall6(syscall.SYS_SETSOCKOPT, conn, syscall.IPPROTO_TCP, syscall.TCP_NODELAY,
		uintptr(unsafe.Pointer(&on)), unsafe.Sizeof(on), 0)
	if e != 0 {
		_ = syscall.Close(int(conn))
		return -1, netip.AddrPort{}, e
	}
	return int(conn), addressOf(&from), nil
}

func addressOf(from *syscall.RawSockaddrInet6) netip.AddrPort {
	port := binary.BigEndian.Uint16((*[2]byte)(unsafe.Pointer(&from.Port))[:])
	if from.Family == syscall.AF_INET {
		v4 := (*syscall.RawSockaddrInet4)(unsafe.Pointer(from))
		return netip.AddrPortFrom(netip.AddrFrom4(v4.Addr), port)
	}
	return netip.AddrPortFrom(address6(from.Addr, from.Scope_id), port)
}

func outcome(n uintptr, e syscall.Errno) (int, error) {
	if e != 0 {
		return 0, e
	}
	return int(n), nil
}
