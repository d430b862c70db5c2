package clients

import (
	"bytes"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestClientThatIsAheadIsLoggedAndCounted(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.Log = zerolog.New(&log) })
	for range 2 {
		client := srv.dial()
		hello := wire.ConnectRequest{LastZxidSeen: 0x700000005, TimeoutMs: 10_000, Password: make([]byte, wire.PasswordBytes)}
		client.in = wire.EndFrame(hello.Append(wire.BeginFrame(client.in)), 0)
		srv.settle()
		if !client.closed && !client.writeClosed {
			t.Error("the client was not refused")
		}
	}
	srv.service.SweepTimeouts(time.Second)
	if n := srv.service.Counters.Ahead.Load(); n != 2 || strings.Count(log.String(), "0x700000005") != 1 {
		t.Errorf("%d refusals were counted, and the log has %s", n, &log)
	}
}

func TestUsualLagIsNoWarning(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.Log = zerolog.New(&log) })
	warns := func() bool {
		client := srv.dial()
		hello := wire.ConnectRequest{LastZxidSeen: int64(srv.service.state.Applied()) + 2, TimeoutMs: 10_000, Password: make([]byte, wire.PasswordBytes)}
		client.in = wire.EndFrame(hello.Append(wire.BeginFrame(client.in)), 0)
		srv.settle()
		srv.service.SweepTimeouts(time.Second)
		return strings.Contains(log.String(), "later zxid")
	}
	if warns() {
		t.Errorf("a lag of two transactions is logged: %s", &log)
	}
	srv.now += catchUpTime
	if !warns() {
		t.Error("a server that does not catch up logs nothing")
	}
}
