package socket

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/netip"
)

// A proxy that uses the PROXY protocol begins each connection with the client's address. This is
// version 2, the binary format.
const (
	proxySignature   = "\r\n\r\n\x00\r\nQUIT\n"
	proxyHeaderBytes = 16
	proxyVersion     = 0x20
	proxyLocal       = proxyVersion     // the proxy's own connection, such as a health check
	proxyClient      = proxyVersion | 1 // addresses and ports of client and server follow
	proxyTCP4        = 0x11
	proxyTCP6        = 0x21
)

// ProxyFirst is the first byte of the header. No client connection begins with this byte.
const ProxyFirst = '\r'

// ErrProxy means that a connection from a proxy does not begin with a valid header.
var ErrProxy = errors.New("no valid PROXY protocol version 2 header")

// ReadProxy reads the header, and nothing after it, and returns the client's address. For the
// proxy's own connections that is the address of the connection.
func ReadProxy(nc net.Conn) (netip.AddrPort, error) {
	var head [proxyHeaderBytes]byte
	if _, err := io.ReadFull(nc, head[:]); err != nil {
		return netip.AddrPort{}, err
	}
	if string(head[:len(proxySignature)]) != proxySignature {
		return netip.AddrPort{}, ErrProxy
	}
	rest := make([]byte, binary.BigEndian.Uint16(head[14:]))
	if _, err := io.ReadFull(nc, rest); err != nil {
		return netip.AddrPort{}, err
	}
	switch command, family := head[12], head[13]; {
	case command == proxyLocal:
		return netip.ParseAddrPort(nc.RemoteAddr().String())
	case command == proxyClient && family == proxyTCP4 && len(rest) >= 12:
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte(rest)), binary.BigEndian.Uint16(rest[8:])), nil
	case command == proxyClient && family == proxyTCP6 && len(rest) >= 36:
		return netip.AddrPortFrom(netip.AddrFrom16([16]byte(rest)).Unmap(), binary.BigEndian.Uint16(rest[32:])), nil
	}
	return netip.AddrPort{}, fmt.Errorf("%w: unsupported command 0x%x or family 0x%x", ErrProxy, head[12], head[13])
}

// AppendProxy appends the header for a client that connected to a proxy at the address in the argument 'to'.
func AppendProxy(dst []byte, client, to netip.AddrPort) []byte {
	a, b := client.Addr().Unmap(), to.Addr().Unmap()
	dst = append(dst, proxySignature...)
	if a.Is4() && b.Is4() {
		dst = append(dst, proxyClient, proxyTCP4, 0, 12)
		dst = append(append(dst, a.AsSlice()...), b.AsSlice()...)
	} else {
		from, at := a.As16(), b.As16()
		dst = append(dst, proxyClient, proxyTCP6, 0, 36)
		dst = append(append(dst, from[:]...), at[:]...)
	}
	return binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, client.Port()), to.Port())
}
