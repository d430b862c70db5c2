package source

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/peerlogin"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
)

// keys are the TLS keys and the login of an existing server. The zero value has none.
type keys struct {
	forServers *config.ServerTLS
	login      *peerlogin.Login
	forClients client.Dialer // set if the client ports need TLS
	optional   client.Dialer // set if they also accept plain connections
}

// LoadCredentialsFromConfig takes the keys of an existing server. Either zooCfg or toml names that server's settings, and the other
// is empty. Set Cluster, Encrypted and TLS first.
//
// If the cluster's addresses accept only TLS, and the caller's connections are not encrypted already, the command
// also uses that server's keys for its client connections.
func (r *Request) LoadCredentialsFromConfig(zooCfg, toml string) (err error) {
	var c *config.Config
	if zooCfg != "" {
		c, _, _, err = config.Launch{}.LoadZooCfg(zooCfg, resolver.ThisHost()...)
	} else {
		c, err = config.Load(toml)
	}
	if err != nil {
		return err
	}
	r.keys = keys{login: c.ServerLogin}
	if zooCfg != "" && r.TLS != "" { // as for a server, the files of --tls replace those of the zoo.cfg
		return nil
	}
	r.keys.forServers = &c.ServerTLS
	_, port, _ := net.SplitHostPort(c.TLS.Address)
	secure := slices.ContainsFunc(r.Cluster.Addresses(), func(s string) bool { return strings.HasSuffix(s, ":"+port) })
	if r.Encrypted || !secure && !c.TLS.Required {
		if c.TLS.Unified || c.TLS.RequiredRemotely {
			r.keys.optional = encryption.OwnCertDialerOrNil(c)
		}
		return nil
	}
	if r.keys.forClients, err = encryption.LoadOwnCertDialer(c); err != nil {
		return fmt.Errorf("TLS for clients: %w", err)
	}
	return nil
}

func (r Request) tlsFlag() encryption.Flag {
	return encryption.Flag{Path: r.TLS, Choice: encryption.ByHostOrAny}
}

// withTLSIfRequired returns the cluster, reached with a server's certificate if its client ports need one. An
// error is that of a failed handshake, and the cluster is usable even then.
func (r Request) withTLSIfRequired(ctx context.Context) (remote.Cluster, error) {
	cluster := r.Cluster
	if r.keys.forClients != nil {
		cluster = encryption.WithDialer(r.keys.forClients, cluster)
	}
	if r.Encrypted {
		return cluster, nil
	}
	return encryption.WithOwnCertIfRequired(ctx, r.configFromTLSFlag(), cluster)
}

func (r Request) configFromTLSFlag() *config.Config {
	c := config.Defaults()
	r.tlsFlag().ApplyTo(c, nil)
	return c
}

// preferTLS returns the cluster, reached with a server's certificate if its client ports accept that. Servers that encrypt
// between them send their data to another machine in no other way.
func (r Request) preferTLS(ctx context.Context, cluster remote.Cluster) remote.Cluster {
	dial := r.keys.optional
	if dial == nil {
		dial = encryption.OwnCertDialerOrNil(r.configFromTLSFlag())
	}
	if dial == nil || r.Encrypted || cluster.Asker().TLS {
		return cluster
	}
	encrypted := encryption.WithDialer(dial, cluster)
	for _, address := range cluster.Addresses() {
		if _, err := encrypted.Asker().Self(ctx, address); err == nil {
			return encrypted
		}
	}
	return cluster
}
