package server

import (
	"net"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
)

// lineChange updates one line of a dynamic file. It starts from the operator's line, and changes only the parts in which the
// member differs (design note "A server line keeps what its operator wrote").
type lineChange struct {
	written wire.EnsembleServer  // the line in the file
	member  wire.EnsembleServer  // what the members say
	last    *wire.EnsembleServer // what they said at the start, or at the last update; nil if unknown
	own     bool                 // it is this server's line
}

// clientPort is the plain or the secure port of a line.
type clientPort struct {
	host   string
	number uint16
}

func plainPort(s *wire.EnsembleServer) clientPort  { return clientPort{s.ClientHost, s.ClientPort} }
func securePort(s *wire.EnsembleServer) clientPort { return clientPort{s.SecureHost, s.SecurePort} }

// mergedLine returns the updated line.
func (c *lineChange) mergedLine() wire.EnsembleServer {
	line := c.written
	line.Observer = c.member.Observer
	line.QuorumPort, line.ElectionPort = c.member.QuorumPort, c.member.ElectionPort
	if c.hasMoved() {
		line.Host = c.member.Host
	}
	secure := c.mergedSecurePort()
	plain := c.mergedPlainPort(secure)
	line.ClientHost, line.ClientPort = plain.host, plain.number
	line.SecureHost, line.SecurePort = secure.host, secure.number
	return line
}

func (c *lineChange) hasMoved() bool {
	return !memberlist.SameHost(c.written.Host, c.member.Host) && !c.written.Addresses()[0].Anywhere()
}

// mergedSecurePort returns the secure port of the updated line. It is never removed, because the members lack it while its server or the
// leader does not know secure ports. And the operator may have edited it, so another one counts only as a change of the members.
func (c *lineChange) mergedSecurePort() clientPort {
	written := securePort(&c.written)
	isUnchanged := c.last != nil && securePort(c.last) == securePort(&c.member)
	replacesPlain := memberlist.IsTLSOnly(&c.member) && c.written.ClientPort != 0 && written.number == 0
	if c.member.SecurePort == 0 || isUnchanged && !replacesPlain {
		return c.withHostIfMoved(written)
	}
	return c.mergeMemberPort(securePort)
}

// mergedPlainPort returns the plain port of the updated line, which has the given secure port.
func (c *lineChange) mergedPlainPort(secure clientPort) clientPort {
	written := plainPort(&c.written)
	switch {
	case c.member.SecurePort != 0 && secure.number != 0: // both are as an operator wrote them
		return c.mergeMemberPort(plainPort)
	// A line without a plain port stays so. The member's client port is then only where the server listens, maybe for TLS.
	case written.number == 0:
		return written
	case c.member.ClientPort == 0, c.member.ClientPort == secure.number:
		return c.withHostIfMoved(written)
	}
	return c.mergeMemberPort(plainPort)
}

// withHostIfMoved returns a port of the written line that does not change, unless it moves with its server.
func (c *lineChange) withHostIfMoved(written clientPort) clientPort {
	if c.hasMoved() && memberlist.SameHost(written.host, c.written.Host) {
		written.host = c.member.Host
	}
	return written
}

// mergeMemberPort returns one of the member's ports. The operator may have chosen the written host, so another host counts only if it
// is a change of the members. And the member's own host alone is no change: a node table stores that for every port that is
// open on all addresses.
func (c *lineChange) mergeMemberPort(portOf func(*wire.EnsembleServer) clientPort) clientPort {
	written, next := portOf(&c.written), portOf(&c.member)
	if next.number == 0 {
		return next
	}
	isNewHost := c.last != nil && portOf(c.last).host != next.host
	if written.number == next.number && (next.host == c.member.Host || !isNewHost && !c.hasMoved()) {
		return c.withHostIfMoved(written)
	}
	// This server would not start again with a host at which it cannot listen.
	if c.own && !canListenAt(next.host) {
		next.host = c.withHostIfMoved(written).host
	}
	return next
}

// canListenAt reports whether a host is one of this machine's, or stands for all of them.
func canListenAt(host string) bool {
	l, err := resolver.Listen(net.JoinHostPort(host, "0"))
	return err == nil && l.Close() == nil
}
