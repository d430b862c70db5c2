package clients

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestRefusedClientTakesNoToken: a client that this server cannot serve leaves the tokens to others.
func TestRefusedClientTakesNoToken(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.ConnectionThrottle = ConnectionThrottle{Tokens: 1, FillTime: time.Hour} })
	ahead := srv.dial()
	req := wire.ConnectRequest{TimeoutMs: 10_000, LastZxidSeen: 1 << 40}
	ahead.in = wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0)
	srv.settle()
	if !ahead.writeClosed && !ahead.closed {
		t.Error("a client that has seen later changes was not refused")
	}
	srv.connected()
}
