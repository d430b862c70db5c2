package node

import (
	"context"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/auth"
)

// TestWebClientsMeetTheDemandsOfTheClientPorts has a plain client port on loopback, and perhaps one with TLS on all addresses.
func TestWebClientsMeetTheDemandsOfTheClientPorts(t *testing.T) {
	t.Parallel()
	plain := newCluster(t, 1, func(*Options) {}).nodes[0]
	both := newCluster(t, 1, func(o *Options) { o.TLS = TLS{Config: newCertManager(t, nil).Server(), Address: ":0"} }).nodes[0]
	for _, c := range []struct {
		n    *Node
		at   string
		want error
	}{
		{plain, "127.0.0.1", nil},
		{plain, "::1", nil},
		{plain, "192.0.2.1", nil},
		{both, "127.0.0.1", nil},
		{both, "192.0.2.1", auth.ErrPlain},
	} {
		ctx := context.WithValue(t.Context(), http.LocalAddrContextKey, &net.TCPAddr{IP: net.ParseIP(c.at), Port: 8080})
		if _, err := c.n.AdmitWebClient(httptest.NewRequestWithContext(ctx, http.MethodGet, "/", nil)); !errors.Is(err, c.want) {
			t.Errorf("at %s (TLS: %v): got %v, want %v", c.at, c.n == both, err, c.want)
		}
	}
}
