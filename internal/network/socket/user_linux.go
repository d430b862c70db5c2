package socket

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strconv"
	"syscall"

	"github.com/zabkeeper/zabkeeper/internal/network/localauth"
)

// LocalProgram looks for the program on this machine that has opened a connection. The arguments are the program's
// address and this process's address. The search can take milliseconds.
func LocalProgram(theirs, ours netip.AddrPort) (p Program) {
	for range 3 { // an entry can be missed while the table changes
		if socket, listed := lookUp(theirs, ours); listed {
			// The kernel lists a closed socket as owned by root, and without an inode. A socket that is just being
			// closed may already show root but still have its inode, so look it up twice.
			again, listed := lookUp(theirs, ours)
			if p.Found = true; !listed {
				continue
			}
			if again != socket || socket.inode == 0 || !trusted(socket.user) {
				return p
			}
			user, vouches := localauth.User(socket.inode)
			if !vouches {
				return Program{Found: true, Trusted: true, Vouches: localauth.EarlierCommand(socket.inode)}
			}
			return Program{Found: true, Trusted: true, Vouches: trusted(user)}
		}
	}
	return p
}

func trusted(user int) bool { return user == 0 || user == os.Geteuid() }

// The kernel's tables of connections. The second one also has IPv4 connections of sockets that
// accept both kinds of addresses.
const (
	tableOfIPv4 = "/proc/self/net/tcp"
	tableOfIPv6 = "/proc/self/net/tcp6"
)

// Ends returns the kernel's addresses of a connection.
func Ends(nc net.Conn) (theirs, ours netip.AddrPort) {
	if raw := Raw(nc); raw != nil {
		_ = raw.Control(func(fd uintptr) { // a closed connection has no addresses
			theirs, ours = endpoint(syscall.Getpeername(int(fd))), endpoint(syscall.Getsockname(int(fd)))
		})
	}
	return theirs, ours
}

func endpoint(a syscall.Sockaddr, _ error) netip.AddrPort {
	switch a := a.(type) {
	case *syscall.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port))
	case *syscall.SockaddrInet6:
		return netip.AddrPortFrom(netip.AddrFrom16(a.Addr).Unmap(), uint16(a.Port))
	}
	return netip.AddrPort{}
}

// entry is a socket in the kernel's tables.
type entry struct {
	user  int
	inode uint64
}

// lookUp finds a socket by its own address and that of the other end.
func lookUp(own, other netip.AddrPort) (s entry, found bool) {
	if !own.IsValid() || !other.IsValid() {
		return s, false
	}
	if s, found = askKernel(own, other); found {
		return s, true
	}
	return inTables(own, other)
}

func inTables(own, other netip.AddrPort) (s entry, found bool) {
	if own.Addr().Is4() && other.Addr().Is4() {
		a, b := own.Addr().As4(), other.Addr().As4()
		if s, found = inTable(tableOfIPv4,
			inKernelForm(a[:], own.Port())+" "+inKernelForm(b[:], other.Port())); found {
			return s, true
		}
	}
	a, b := own.Addr().As16(), other.Addr().As16()
	return inTable(tableOfIPv6, inKernelForm(a[:], own.Port())+" "+inKernelForm(b[:], other.Port()))
}

// inKernelForm formats an address like the kernel's tables, as 32-bit words in native byte order.
func inKernelForm(ip []byte, port uint16) string {
	var b []byte
	for ; len(ip) > 0; ip = ip[4:] {
		b = fmt.Appendf(b, "%08X", binary.NativeEndian.Uint32(ip))
	}
	return fmt.Sprintf("%s:%04X", b, port)
}

func inTable(path, ends string) (s entry, found bool) {
	f, err := os.Open(path)
	if err != nil {
		return s, false
	}
	defer func() { _ = f.Close() }()
	for lines := bufio.NewScanner(f); lines.Scan(); {
		if !bytes.Contains(lines.Bytes(), []byte(ends)) {
			continue
		}
		// The fields are number, both addresses, state, queues, timer, retransmissions, user, timeout, inode.
		fields := bytes.Fields(lines.Bytes())
		if len(fields) < 10 {
			return s, false
		}
		if s.user, err = strconv.Atoi(string(fields[7])); err == nil {
			s.inode, err = strconv.ParseUint(string(fields[9]), 10, 64)
		}
		return s, err == nil
	}
	return s, false
}
