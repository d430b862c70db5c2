package clients

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/node/state"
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
			client.conn.Forwarded(true)
		}
		srv.service.SetMode(state.Closed, false)
		srv.service.SetMode(state.ReadWrite, false)
		if client.recalled == answered {
			t.Errorf("answered by the other cluster: %v; recalled: %v", answered, client.recalled)
		}
	}
}
