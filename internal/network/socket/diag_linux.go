package socket

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"syscall"
)

// Sizes and offsets of inet_diag_req_v2 and inet_diag_msg; see sock_diag(7).
const (
	sockDiagByFamily = 20
	diagRequestBytes = 56
	diagReplyBytes   = 72
	diagStateOffset  = 1
	diagPortOffset   = 4
	diagHostOffset   = 8
	diagUserOffset   = 64
	diagInodeOffset  = 68
	stateListen      = 10
	allStates        = ^uint32(0)
)

// askKernel finds a socket with sock_diag, which takes microseconds and needs no /proc. Not every kernel has it.
func askKernel(own, other netip.AddrPort) (s entry, found bool) {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return s, false
	}
	defer func() { _ = syscall.Close(fd) }()
	if syscall.Sendto(fd, diagRequest(own, other, 0, allStates), 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}) != nil {
		return s, false
	}
	b := make([]byte, 1024)
	n, from, err := syscall.Recvfrom(fd, b, syscall.MSG_DONTWAIT) // the kernel has answered already
	if sender, is := from.(*syscall.SockaddrNetlink); err != nil || !is || sender.Pid != 0 {
		return s, false
	}
	reply := b[syscall.NLMSG_HDRLEN:]
	if n < syscall.NLMSG_HDRLEN+diagReplyBytes || binary.NativeEndian.Uint16(b[4:]) != sockDiagByFamily ||
		reply[diagStateOffset] == stateListen { // without a connection, the kernel answers with a listener on that port
		return s, false
	}
	return entry{
		user:  int(binary.NativeEndian.Uint32(reply[diagUserOffset:])),
		inode: uint64(binary.NativeEndian.Uint32(reply[diagInodeOffset:])),
	}, true
}

// askListening returns the addresses that listen on a port. A read of /proc/net/tcp would also walk the kernel's table of all
// connections, which takes longer than a whole command.
func askListening(port uint16) (all []netip.Addr, answered bool) {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return nil, false
	}
	defer func() { _ = syscall.Close(fd) }()
	b := make([]byte, 32<<10) // the longest reply of a dump
	for _, anyHost := range []netip.Addr{netip.IPv4Unspecified(), netip.IPv6Unspecified()} {
		request := diagRequest(netip.AddrPortFrom(anyHost, port), netip.AddrPortFrom(anyHost, 0), syscall.NLM_F_DUMP, 1<<stateListen)
		if syscall.Sendto(fd, request, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}) != nil {
			return nil, false
		}
		sockets, complete := readDump(fd, b)
		if !complete {
			return nil, false
		}
		for _, s := range sockets {
			if binary.BigEndian.Uint16(s[diagPortOffset:]) == port {
				host, _ := netip.AddrFromSlice(s[diagHostOffset:][:anyHost.BitLen()/8])
				all = append(all, host.Unmap())
			}
		}
	}
	return all, true
}

// readDump returns the kernel's inet_diag_msg for each socket, and whether the list has ended without an error.
func readDump(fd int, b []byte) (sockets [][]byte, complete bool) {
	for {
		n, _, err := syscall.Recvfrom(fd, b, syscall.MSG_DONTWAIT) // the kernel writes the next part during this call
		if err != nil {
			return nil, false
		}
		messages, _ := syscall.ParseNetlinkMessage(slices.Clone(b[:n])) // after an error, the end is missing
		for _, m := range messages {
			if m.Header.Type != sockDiagByFamily || len(m.Data) < diagReplyBytes {
				return sockets, m.Header.Type == syscall.NLMSG_DONE && slices.Equal(m.Data, make([]byte, len(m.Data)))
			}
			sockets = append(sockets, m.Data)
		}
	}
}

func diagRequest(own, other netip.AddrPort, flags uint16, states uint32) []byte {
	const noCookie = ^uint64(0)
	family := byte(syscall.AF_INET6)
	if own.Addr().Is4() {
		family = syscall.AF_INET
	}
	native := binary.NativeEndian
	b := native.AppendUint32(nil, syscall.NLMSG_HDRLEN+diagRequestBytes)
	b = native.AppendUint64(native.AppendUint16(native.AppendUint16(b, sockDiagByFamily), syscall.NLM_F_REQUEST|flags), 0)
	b = native.AppendUint32(append(b, family, syscall.IPPROTO_TCP, 0, 0), states)
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, own.Port()), other.Port())
	for _, a := range []netip.AddrPort{own, other} {
		var padded [16]byte
		copy(padded[:], a.Addr().AsSlice())
		b = append(b, padded[:]...)
	}
	return native.AppendUint64(native.AppendUint32(b, 0), noCookie) // any interface
}
