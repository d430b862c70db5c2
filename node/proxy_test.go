package node

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/internal/security/certificates"
)

// TestClientsOfProxy: the server accepts the client addresses that a proxy names, also with TLS, and serves
// the proxy's own connections normally.
func TestClientsOfProxy(t *testing.T) {
	t.Parallel()
	certs := newCertManager(t, nil)
	c := newCluster(t, 1, func(o *Options) {
		o.Proxies = []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}
		o.TLS = TLS{Config: certs.Server(), Address: "127.0.0.1:0"}
	})
	c.awaitServing()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	through := func(ctx context.Context, network, address string) (net.Conn, error) {
		nc, err := client.DefaultDialer(ctx, network, address)
		if err == nil {
			_, err = nc.Write(socket.AppendProxy(nil, netip.MustParseAddrPort("10.1.2.3:999"), netip.MustParseAddrPort("10.0.0.1:2181")))
		}
		return nc, err
	}
	n := c.nodes[0]
	for name, route := range map[string]struct {
		at   net.Addr
		dial func(context.Context, string, string) (net.Conn, error)
		want string
	}{
		"plain":     {n.ClientAddr(), through, "10.1.2.3"},
		"encrypted": {n.SecureAddr(), encryptedOver(certs, through), "10.1.2.3"},
		"direct":    {n.ClientAddr(), nil, "127.0.0.1"},
	} {
		session, err := client.Dial(ctx, client.Options{Servers: []string{route.at.String()}, Dialer: route.dial})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if ids, err := session.WhoAmI(ctx); err != nil || !slices.Contains(ids, client.ID{Scheme: "ip", ID: route.want}) {
			t.Errorf("%s: the server identifies the client as %v, %v", name, ids, err)
		}
		_ = session.Close(ctx)
	}
}

// encryptedOver adds TLS to the connections that dial makes.
func encryptedOver(certs *certificates.Manager, dial func(context.Context, string, string) (net.Conn, error)) func(context.Context, string, string) (net.Conn, error) {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		nc, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return tls.Client(nc, certs.Client("127.0.0.1")), nil
	}
}
