//go:build !linux

package socket

import (
	"net"
	"net/netip"
)

// Ends returns the addresses of a connection.
func Ends(nc net.Conn) (theirs, ours netip.AddrPort) {
	theirs, _ = netip.ParseAddrPort(nc.RemoteAddr().String()) // the zero value for other kinds of addresses
	ours, _ = netip.ParseAddrPort(nc.LocalAddr().String())
	return theirs, ours
}

// LocalProgram trusts every program, because only Linux can tell which program has connected.
func LocalProgram(_, _ netip.AddrPort) Program { return Program{Trusted: true, Vouches: true} }
