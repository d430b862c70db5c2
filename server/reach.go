package server

import (
	"crypto/tls"
	"net"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// Reach returns how programs on a server's machine reach its client port. The options are nil unless that port
// demands TLS of other machines, because the programs also connect to the other servers.
func (p *Plan) Reach() (address string, encryption *certificates.Options, err error) {
	address = p.clientAddress()
	host, port, _ := net.SplitHostPort(address)
	if isWildcard(host) {
		host = "localhost"
		if p.needsOwnHost() {
			host = p.own().Host
		}
		address = net.JoinHostPort(host, port)
	}
	encryption, err = clientTLS(p.Config)
	return address, encryption, err
}

// needsOwnHost reports whether a client would refuse the server's certificate at localhost, and so must use the host in
// the server's row. In all other cases localhost is better: behind NAT, the machine may be unable to reach the host in
// the row, and a client that does reach it may get no admin rights.
func (p *Plan) needsOwnHost() bool {
	own := p.own()
	if own == nil || isWildcard(own.Host) || !p.Config.TLS.DemandedOfOthers() {
		return false
	}
	files := &p.Config.TLS.Certificates
	password, _, _ := files.Passwords() // clientTLS reports the error
	return !certificates.FileIsValidFor(files.Certificate, password, "localhost")
}

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// clientTLS returns the certificates with which a server can connect to the client ports of its cluster, or nil if it
// needs none. It decides by the server's own settings, because all servers of a cluster should have the same rules for
// clients.
func clientTLS(c *config.Config) (*certificates.Options, error) {
	if !c.TLS.DemandedOfOthers() {
		return nil, nil
	}
	files := &c.TLS.Certificates
	password, trustedPassword, err := files.Passwords()
	if err != nil {
		return nil, err
	}
	o := &certificates.Options{Trusted: files.Trusted, TrustedPassword: trustedPassword, ByAddress: true}
	// Present the server's certificate only if the port requires one (mTLS), because it may not be valid for use by a
	// client.
	if files.ClientAuth() == tls.RequireAndVerifyClientCert {
		o.Certificate = files.Certificate
		o.Key = files.Key
		o.Password = password
		o.Expired = func(error) {} // the other end reports an expired certificate
	}
	return o, nil
}

// clientDialer returns how a server connects to the client ports of its cluster; nil means client.DefaultDialer.
func clientDialer(c *config.Config) (client.Dialer, error) {
	o, err := clientTLS(c)
	if o == nil {
		return nil, err
	}
	certs, err := certificates.New(*o)
	if err != nil {
		return nil, err
	}
	return certs.Dial, nil
}
