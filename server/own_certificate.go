package server

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/certificates"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

// ownDialer returns a dialer for client ports that presents the server's own certificate, or nil if it has none that works.
func ownDialer(c *config.Config) client.Dialer {
	if !c.TLS.Enabled() {
		return nil
	}
	certs, err := (&encryption{c: c, log: zerolog.Nop()}).loadCertificates(&c.TLS.Certificates, func(*certificates.Options) {})
	if err != nil {
		return nil // the server reports it when it opens its ports
	}
	return certs.Dial
}

// askWithOwnCertificate lets a server that joins use its certificate at the cluster's client ports, if they demand TLS or a login.
// That applies to all client connections of this process, unless the user has named other certificates. The error is that of the
// last handshake, if no server has answered.
func (f Flags) askWithOwnCertificate(ctx context.Context, c *config.Config, addresses []string) (err error) {
	dial := ownDialer(c)
	if dial == nil || f.Encrypted != nil && f.Encrypted() {
		return nil
	}
	for _, address := range addresses {
		var self *remote.Self
		if self, err = (remote.Asker{Dial: dial, Timeout: remote.AskTime}).Self(ctx, address); err != nil {
			continue
		}
		if self.Clients.TLS || len(self.Clients.Logins) > 0 {
			client.DefaultDialer = dial
		}
		return nil
	}
	return err
}
