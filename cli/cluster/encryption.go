package cluster

import (
	"context"
	"errors"
	"net"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/server/remote"
)

var errPlainLogin = errors.New("the connection is not encrypted, so the login is not sent")

// sessionDialer returns the dialer for a session. A caller may bring its own, but that must not expose the login.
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

// WithoutTLS returns a copy of c that neither encrypts nor logs in, if c encrypts although its servers have no TLS. Otherwise it
// returns nil. It is for commands that connect two clusters, and have only one set of certificates.
func (c *Cluster) WithoutTLS(ctx context.Context) *Cluster {
	if c.Dialer == nil {
		return nil
	}
	plain := *c
	plain.Dialer = nil
	plain.scheme, plain.credentials = "", ""
	for _, server := range c.Servers {
		switch speaks, err := speaksTLS(ctx, server); {
		case err != nil:
			continue
		case speaks:
			return nil
		}
		// A port with TLS also hangs up on a handshake, at its limit of connections.
		if answer, _ := plain.Asker().Word(ctx, server, "srvr"); answer != "" {
			return &plain
		}
	}
	return nil
}

func speaksTLS(ctx context.Context, server string) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, AskTime)
	defer cancel()
	nc, err := resolver.Dial(ctx, "tcp", server)
	if err != nil {
		return false, err
	}
	defer nc.Close() //nolint:errcheck // nothing is left to send
	return remote.SpeaksTLS(ctx, nc)
}
