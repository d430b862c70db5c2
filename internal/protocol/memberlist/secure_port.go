package memberlist

import "github.com/zabkeeper/zabkeeper/wire"

// Since ZooKeeper 3.10, a line can have a port for clients with TLS, beside the plain one or instead of it
// (design note "A server line keeps what its operator wrote").

// IsTLSOnly reports whether a line has a secure port, and no plain one.
func IsTLSOnly(m *wire.EnsembleServer) bool { return m.SecurePort != 0 && m.ClientPort == 0 }

// Dialled returns a member with the port that a client dials as its client port. That is the secure port if the client
// uses TLS, or if there is no other. The result is only for connecting, and must not be printed as a line.
func Dialled(m wire.EnsembleServer, tls bool) wire.EnsembleServer {
	if m.SecurePort != 0 && (tls || m.ClientPort == 0) {
		m.ClientHost, m.ClientPort = m.SecureHost, m.SecurePort
	}
	return m
}

// AllDialled calls Dialled for each member.
func AllDialled(members []wire.EnsembleServer, tls bool) []wire.EnsembleServer {
	all := make([]wire.EnsembleServer, len(members))
	for i, m := range members {
		all[i] = Dialled(m, tls)
	}
	return all
}

// Address returns the address that a client dials, or "" if the line has none; see Dialled.
func Address(m *wire.EnsembleServer, tls bool) string { return new(Dialled(*m, tls)).ClientAddress() }

// SecureAddress returns the address of a member's secure port, or "" if its line has none.
func SecureAddress(m *wire.EnsembleServer) string {
	if m.SecurePort == 0 {
		return ""
	}
	return Address(m, true)
}

// SameSecurePort reports whether two lines of one server have the same secure port, or none. They may differ in the
// server's own host.
func SameSecurePort(a, b *wire.EnsembleServer) bool {
	return a.SecurePort == b.SecurePort && ownSecureHost(a) == ownSecureHost(b)
}

// ownSecureHost returns the host of the secure port, or "" if clients reach it at the server's host.
func ownSecureHost(m *wire.EnsembleServer) string {
	if secure := Dialled(*m, true); m.SecurePort != 0 && HasOwnClientHost(&secure) {
		return clientHost(&secure)
	}
	return ""
}

// WithSecurePort returns a line with the secure port from another line of the same server, whose own host may differ.
func WithSecurePort(line wire.EnsembleServer, source *wire.EnsembleServer) wire.EnsembleServer {
	line.SecurePort = source.SecurePort
	switch {
	case source.SecurePort == 0:
		line.SecureHost = ""
	case ownSecureHost(source) != "", source.SecureHost != source.Host:
		line.SecureHost = source.SecureHost
	default:
		line.SecureHost = line.Host
	}
	return WithoutFalsePlainPort(line)
}

// WithoutFalsePlainPort removes a plain port that is the line's secure port. A server that does not announce a secure
// port gives its only port as the client port, even if that demands TLS.
func WithoutFalsePlainPort(line wire.EnsembleServer) wire.EnsembleServer {
	if line.SecurePort != 0 && SameClientAddress(&line, new(Dialled(line, true))) {
		line.ClientHost, line.ClientPort = "", 0
	}
	return line
}
