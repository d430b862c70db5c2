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
	v := newServer(t, func(o *Options) { o.Log = zerolog.New(&log) })
	for range 2 {
		p := v.dial()
		hello := wire.ConnectRequest{LastZxidSeen: 0x700000005, TimeoutMs: 10_000, Password: make([]byte, wire.PasswordBytes)}
		p.in = wire.EndFrame(hello.Append(wire.BeginFrame(p.in)), 0)
		v.settle()
		if !p.closed && !p.ended {
			t.Error("the client was not refused")
		}
	}
	v.s.Sweep(time.Second)
	if n := v.s.Counters.Ahead.Load(); n != 2 || strings.Count(log.String(), "0x700000005") != 1 {
		t.Errorf("%d refusals were counted, and the log has %s", n, &log)
	}
}
