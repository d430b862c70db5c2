package encryption

import (
	"context"
	"crypto/tls"
	"net"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// ClientPortTLSOptions returns the certificates with which a server can connect to the client ports of its cluster, or nil if it
// needs none. It decides by the server's own settings, because all servers of a cluster should have the same rules for
// clients.
func ClientPortTLSOptions(c *config.Config) (*certificates.Options, error) {
	if !c.TLS.DemandedOfOthers() {
		return nil, nil
	}
	files := c.TLS.Dialing()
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

// ClientDialer returns how a server connects to the client ports of its cluster; nil means client.DefaultDialer.
func ClientDialer(c *config.Config) (client.Dialer, error) {
	o, err := ClientPortTLSOptions(c)
	if o == nil {
		return nil, err
	}
	certs, err := certificates.New(*o)
	if err != nil {
		return nil, err
	}
	return certs.Dial, nil
}

// ProbeDialer returns how a health check on this machine connects to a server that accepts only TLS.
func ProbeDialer(c *config.Config) (client.Dialer, error) {
	certs, err := (&Keys{Config: c, Log: zerolog.Nop()}).certificatesForClients(c.TLS.Dialing(), nil)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		settings := certs.Client("localhost")
		settings.VerifyConnection = nil // the other end is on this machine, and gets no secrets
		return (&tls.Dialer{Config: settings}).DialContext(ctx, network, address)
	}, nil
}
