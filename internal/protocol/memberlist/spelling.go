package memberlist

import (
	"net/netip"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// SameAddresses reports whether two members have the same addresses and role. The arguments are the parts of their lines
// after "server.N=". A reconfig stores a line as it was typed, whereas a node table's row has its hosts filled in.
// Like the hash of a node table, the comparison ignores a secure port, unless that is the only port for clients.
func SameAddresses(a, b string) bool { return a == b || normalText(a) == normalText(b) }

func normalText(addresses string) string {
	s, err := wire.ParseEnsembleServer("server.1=" + addresses)
	if err != nil {
		return addresses // a standalone server has none
	}
	s = Dialled(s, false)
	s.SecurePort = 0
	s.ClientHost = clientHost(&s)
	s.Host = normalHost(s.Host)
	return s.String()
}

// SameHost reports whether two hosts differ at most in their spelling.
func SameHost(a, b string) bool { return a == b || normalHost(a) == normalHost(b) }

func normalHost(host string) string {
	if address, err := netip.ParseAddr(host); err == nil {
		return address.String()
	}
	return strings.ToLower(host)
}

// SameClientAddress reports whether two lines lead clients to the same host and port.
func SameClientAddress(a, b *wire.EnsembleServer) bool {
	return a.ClientPort == b.ClientPort && clientHost(a) == clientHost(b)
}

// HasOwnClientHost reports whether clients reach a server at another host than servers do.
func HasOwnClientHost(s *wire.EnsembleServer) bool { return clientHost(s) != normalHost(s.Host) }

// clientHost returns the host that clients dial, in its normal spelling.
func clientHost(s *wire.EnsembleServer) string {
	if s.ClientHost == "" || (wire.EnsembleAddress{Host: s.ClientHost}).Anywhere() {
		return normalHost(s.Host)
	}
	return normalHost(s.ClientHost)
}
