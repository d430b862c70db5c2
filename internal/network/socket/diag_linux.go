package socket

import (
	"encoding/binary"
	"net/netip"
	"syscall"
)

// Sizes and offsets of inet_diag_req_v2 and inet_diag_msg; see sock_diag(7).
const (
	sockDiagByFamily = 20
	diagRequestBytes = 56
	diagReplyBytes   = 72
	diagStateOffset  = 1
	diagUserOffset   = 64
	diagInodeOffset  = 68
	stateListen      = 10
)

// askKernel finds a socket with sock_diag, which takes microseconds and needs no /proc. Not every kernel has it.
func askKernel(own, other netip.AddrPort) (s entry, found bool) {
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return s, false
	}
	defer func() { _ = syscall.Close(fd) }()
	if syscall.Sendto(fd, diagRequest(own, other), 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}) != nil {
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

func diagRequest(own, other netip.AddrPort) []byte {
	const allStates, noCookie = ^uint32(0), ^uint64(0)
	family := byte(syscall.AF_INET6)
	if own.Addr().Is4() {
		family = syscall.AF_INET
	}
	native := binary.NativeEndian
	b := native.AppendUint32(nil, syscall.NLMSG_HDRLEN+diagRequestBytes)
	b = native.AppendUint64(native.AppendUint16(native.AppendUint16(b, sockDiagByFamily), syscall.NLM_F_REQUEST), 0)
	b = native.AppendUint32(append(b, family, syscall.IPPROTO_TCP, 0, 0), allStates)
	b = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(b, own.Port()), other.Port())
	for _, a := range []netip.AddrPort{own, other} {
		var padded [16]byte
		copy(padded[:], a.Addr().AsSlice())
		b = append(b, padded[:]...)
	}
	return native.AppendUint64(native.AppendUint32(b, 0), noCookie) // any interface
}
