package certificates

import (
	"crypto/tls"
	"crypto/x509"
)

// currentConfig returns the configuration that a server would use for its next client.
func currentConfig(server *tls.Config) *tls.Config {
	if server.GetConfigForClient != nil {
		if c, _ := server.GetConfigForClient(&tls.ClientHelloInfo{}); c != nil { // a Manager for clients never fails
			return c
		}
	}
	return server
}

// NeedsCertificate reports whether a server refuses clients without a certificate, that is, whether it requires mTLS.
func NeedsCertificate(server *tls.Config) bool {
	return currentConfig(server).ClientAuth == tls.RequireAndVerifyClientCert
}

// AsSeenBy returns the TLS state of a connection that was accepted on another port, as if a port with the given TLS
// configuration had accepted it. The two ports may trust different CAs, so AsSeenBy removes the client's certificate if
// that configuration would refuse it.
func AsSeenBy(server *tls.Config, state *tls.ConnectionState) *tls.ConnectionState {
	if server == nil || state == nil || len(state.PeerCertificates) == 0 {
		return state
	}
	if server = currentConfig(server); server.ClientAuth == tls.NoClientCert {
		return state
	}
	o := x509.VerifyOptions{
		Roots:         server.ClientCAs,
		Intermediates: x509.NewCertPool(),
		KeyUsages:     []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	}
	for _, c := range state.PeerCertificates[1:] {
		o.Intermediates.AddCert(c)
	}
	seen := *state
	var err error
	if seen.VerifiedChains, err = state.PeerCertificates[0].Verify(o); err != nil {
		seen.PeerCertificates = nil
	}
	return &seen
}
