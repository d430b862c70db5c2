package cluster

import (
	"context"
	"errors"
	"net"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

var errPlainLogin = errors.New("the connection is not encrypted, so the login is not sent")

// sessionDialer returns the dialer for a session. That is c.Dialer, unless the caller supplies its own in o.Dialer. If
// c requires TLS and has a login, and o.TLS is not set, the caller's dialer is wrapped to refuse plaintext connections,
// so that the login is never sent in clear text.
func (c *Cluster) sessionDialer(o client.Options) client.Dialer {
	if o.Dialer == nil {
		return c.Dialer
	}
	if c.Dialer == nil || !c.LogsIn() || o.TLS != nil {
		return o.Dialer
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		nc, err := o.Dialer(ctx, network, address)
		if err == nil && socket.TLSState(nc) == nil {
			_ = nc.Close() // nothing was written
			return nil, errPlainLogin
		}
		return nc, err
	}
}

// WithoutTLS returns a copy of c without TLS and without a login, if c is set up for TLS but its servers speak only
// plaintext. Otherwise it returns nil. It is for commands that connect to two clusters with a single set of TLS flags.
func (c *Cluster) WithoutTLS(ctx context.Context) *Cluster {
	if c.Dialer == nil {
		return nil
	}
	plain := *c
	plain.Dialer = nil
	plain.scheme, plain.credentials = "", ""
	for _, server := range c.Addresses() {
		switch speaks, err := remote.PortSpeaksTLS(ctx, server); {
		case err != nil:
			continue
		case speaks:
			return nil
		}
		// A failed handshake is no proof: a TLS port also hangs up when it is at its connection limit. So require a
		// reply in plaintext.
		if answer, _ := plain.Asker().Word(ctx, server, "srvr"); answer != "" {
			return &plain
		}
	}
	return nil
}
