package server

import (
	"crypto/tls"
	"net"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
)

// Reach returns how programs on a server's machine reach its client port. The options are nil unless that port accepts only TLS.
func (p *Plan) Reach() (address string, encryption *certificates.Options, err error) {
	address = p.clientAddress()
	host, port, _ := net.SplitHostPort(address)
	if isWildcard(host) {
		host = "localhost"
		if own := p.own(); own != nil && p.Config.TLS.Required && !isWildcard(own.Host) {
			host = own.Host // which the certificate names
		}
		address = net.JoinHostPort(host, port)
	}
	encryption, err = clientTLS(p.Config)
	return address, encryption, err
}

func isWildcard(host string) bool { return host == "" || net.ParseIP(host).IsUnspecified() }

// clientTLS returns the certificates with which a server can ask the client ports of its cluster, or nil if it needs none. All
// servers of a cluster should have the same rules for clients, so its own settings tell.
func clientTLS(c *config.Config) (*certificates.Options, error) {
	if !c.TLS.Required {
		return nil, nil
	}
	files := &c.TLS.Certificates
	password, trustedPassword, err := files.Passwords()
	if err != nil {
		return nil, err
	}
	o := &certificates.Options{Trusted: files.Trusted, TrustedPassword: trustedPassword, ByAddress: true}
	if files.ClientAuth() == tls.RequireAndVerifyClientCert { // a server's certificate need not be valid for a client
		o.Certificate = files.Certificate
		o.Key = files.Key
		o.Password = password
		o.Expired = func(error) {} // the other end reports that
	}
	return o, nil
}

// clientDialer returns how a server connects to the client ports of its cluster; nil for client.DefaultDialer.
func clientDialer(c *config.Config) (client.Dialer, error) {
	o, err := clientTLS(c)
	if o == nil {
		return nil, err
	}
	k, err := certificates.New(*o)
	if err != nil {
		return nil, err
	}
	return k.Dial, nil
}
