package clients

import (
	"crypto/tls"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// When this cluster takes over, it serves the clients that still wait for the other one. Those that have an answer from there stay.
func TestTakeOverReconnectsUnansweredClients(t *testing.T) {
	for _, answered := range []bool{false, true} {
		srv := newServer(t)
		srv.service.SetMode(state.Closed, false)
		srv.service.SetMode(state.Mirrored, false)
		client := srv.dial()
		client.conn.isForwarded.Store(true)
		if answered {
			client.conn.OnProxyResult(true)
		}
		srv.service.SetMode(state.Closed, false)
		srv.service.SetMode(state.ReadWrite, false)
		if client.recalled == answered {
			t.Errorf("answered by the other cluster: %v; recalled: %v", answered, client.recalled)
		}
	}
}

// The connection to the other cluster is not encrypted.
func TestTLSClientsAreForwardedOnlyIfAllowed(t *testing.T) {
	for _, c := range []struct {
		entries            string
		withTLS, forwarded bool
	}{
		{"zk1:2181", false, true},
		{"zk1:2181", true, false},
		{"zk1:2181," + tree.ForwardTLSClients, true, true},
	} {
		srv := newServer(t)
		for _, req := range []wire.MirrorRequest{{Step: wire.MirrorBegin}, {Step: wire.MirrorForward, Entries: []byte(c.entries)}} {
			txn := tree.Transaction{Op: tree.OpMirror, Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: req.Append(nil)}
			srv.zxid++
			srv.service.state.Current().Tree.Apply(srv.zxid, &txn, nil, nil, &srv.result)
			require.False(t, srv.result.Failed())
		}
		client := srv.dial()
		if c.withTLS {
			require.True(t, client.conn.AuthenticateTLS(&tls.ConnectionState{}))
		}
		client.conn.proxyToOtherCluster()
		require.Equal(t, c.forwarded, client.conn.isForwarded.Load(), "%+v", c)
	}
}
