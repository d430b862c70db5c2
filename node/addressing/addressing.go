// Package addressing says where the other servers are. Inside a server, a member is a wire.EnsembleServer. Only the log and
// the hellos between servers have it as text, which this package reads.
//
// The package is pure.
package addressing

import (
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ParseMember returns a member of a configuration in the log. The second result is false, and the first is zero, if it has no
// addresses, as a server without a node table does.
func ParseMember(m *zab.Member) (wire.EnsembleServer, bool) { return ParseServerLine(m.Line()) }

// ParseServerLine is like ParseMember, but for the line in a server's hello.
func ParseServerLine(line string) (wire.EnsembleServer, bool) {
	s, err := wire.ParseEnsembleServer(line)
	return s, err == nil
}

// Contact is a server to connect to.
type Contact struct {
	ID zxid.ServerID
	// Addresses holds the addresses at which the server may be reached. Several are tried in turn, because the node table
	// and the configuration in the log may differ while servers move. A server without an address is never dialled, and
	// gets its messages on a connection that it opens.
	Addresses []PeerAddresses
}

// PeerAddresses has the addresses of a server's two ports for other servers, as "host:port". Names are resolved for every dial.
type PeerAddresses struct{ ElectionAddress, LeaderAddress string }
