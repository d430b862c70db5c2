package node

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/wire"
)

func oneServer(t *testing.T, change func(*Options)) (*Node, string) {
	c := newCluster(t, 1, change)
	c.awaitServing()
	return c.nodes[0], c.opts[0].ClientAddress
}

func TestConnectionThrottle(t *testing.T) {
	t.Parallel()
	n, address := oneServer(t, func(o *Options) {
		o.ConnectionThrottle = clients.ConnectionThrottle{Tokens: 2, FillTime: time.Hour, FillCount: 1}
	})
	for i := range 3 {
		if _, ok := dialRaw(t, address).connect(wire.ConnectRequest{TimeoutMs: 5000}); ok != (i < 2) {
			t.Errorf("connection %d: %v", i+1, ok)
		}
	}
	if r := n.clients.Counters.Rejected.Load(); r != 1 {
		t.Errorf("%d rejected", r)
	}
}
