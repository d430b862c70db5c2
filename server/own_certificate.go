package server

import (
	"context"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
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

// withOwnCertificate lets a server that joins use its certificate at the cluster's client ports, if they demand TLS or a login, unless
// the user has named other certificates. The error is that of the last handshake, if no server has answered; the cluster is valid then, too.
func (f Flags) withOwnCertificate(ctx context.Context, c *config.Config, cluster remote.Cluster) (_ remote.Cluster, err error) {
	dial := ownDialer(c)
	if dial == nil || f.Encrypted != nil && f.Encrypted() {
		return cluster, nil
	}
	encrypted := encryptedCluster{cluster, dial}
	for _, address := range cluster.Addresses() {
		var self *remote.Self
		if self, err = encrypted.Asker().Self(ctx, address); err != nil {
			continue
		}
		if self.Clients.TLS || len(self.Clients.Logins) > 0 {
			f.shareDialer(dial)
			return encrypted, nil
		}
		return cluster, nil
	}
	return cluster, err
}

// shareDialer makes dial that of the whole process, unless the flags are Isolated.
func (f Flags) shareDialer(dial client.Dialer) {
	if !f.Isolated {
		client.DefaultDialer = dial
	}
}

// encryptedCluster is a cluster that is reached with a server's certificate.
type encryptedCluster struct {
	remote.Cluster
	dial client.Dialer
}

// Asker returns what asks the servers with that certificate.
func (c encryptedCluster) Asker() remote.Asker {
	return remote.Asker{Dial: c.dial, Timeout: remote.AskTime}
}

// Connect starts a session with that certificate.
func (c encryptedCluster) Connect(ctx context.Context, o client.Options) (*client.Client, error) {
	if o.Dialer == nil {
		o.Dialer = c.dial
	}
	return c.Cluster.Connect(ctx, o)
}

// askerOf returns what asks a cluster's servers, with its encryption. The interface remote.Cluster was released without that method.
func askerOf(cluster remote.Cluster) remote.Asker {
	asker := remote.Asker{Timeout: remote.AskTime}
	if c, ok := cluster.(interface{ Asker() remote.Asker }); ok {
		asker = c.Asker()
	}
	if asker.Dial == nil {
		asker.Dial = client.DefaultDialer
	}
	return asker
}
