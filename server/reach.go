package server

import (
	"net"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
)

// LocalClientEndpoint returns how programs on a server's machine reach its client port. The options are nil unless that port
// demands TLS of other machines, because the programs also connect to the other servers.
func (p *Plan) LocalClientEndpoint() (address string, options *certificates.Options, err error) {
	address = p.clientAddress()
	host, port, _ := net.SplitHostPort(address)
	if isWildcard(host) {
		host = "localhost"
		if p.certificateExcludesLocalhost() {
			host = p.ownRow().Host
		}
		address = net.JoinHostPort(host, port)
	}
	options, err = encryption.ClientPortTLSOptions(p.Config)
	return address, options, err
}

// certificateExcludesLocalhost reports whether a client would refuse the server's certificate at localhost, and so must use the host in
// the server's row. In all other cases localhost is better: behind NAT, the machine may be unable to reach the host in
// the row, and a client that does reach it may get no admin rights.
func (p *Plan) certificateExcludesLocalhost() bool {
	own := p.ownRow()
	if own == nil || isWildcard(own.Host) || !p.Config.TLS.DemandedOfOthers() {
		return false
	}
	files := &p.Config.TLS.Certificates
	password, _, _ := files.Passwords() // ClientPortTLSOptions reports the error
	return !certificates.FileIsValidFor(files.Certificate, password, "localhost")
}

// ProbeTarget returns the address at which a health check on this machine asks the server. The dialer is nil unless that port
// accepts only TLS.
func (p *Plan) ProbeTarget() (address string, dial client.Dialer, err error) {
	if p.Config.TLS.Required {
		dial, err = encryption.ProbeDialer(p.Config)
	}
	return p.clientAddress(), dial, err
}

// advertisedHost returns the host in this server's row, or "" if only the other servers know it.
func (p *Plan) advertisedHost() string {
	own := p.ownRow()
	if own == nil || p.ownLine.listensOnly || net.ParseIP(own.Host).IsUnspecified() {
		return ""
	}
	return own.Host
}

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }
