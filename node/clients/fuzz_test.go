package clients

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/testkit/allocation"
	"github.com/zabkeeper/zabkeeper/wire"
)

// FuzzClientBytes sends a server what a hostile client could send, before and after it has a session. The
// server must not panic, and its memory use must depend on the bytes received, not on the lengths they
// announce.
func FuzzClientBytes(f *testing.F) {
	request := func(op wire.OpCode, body []byte) []byte {
		return wire.EndFrame(append(wire.RequestHeader{Xid: 1, Op: op}.Append(wire.BeginFrame(nil)), body...), 0)
	}
	hello := wire.ConnectRequest{TimeoutMs: 10_000, Password: make([]byte, wire.PasswordBytes)}
	f.Add(false, wire.EndFrame(hello.Append(wire.BeginFrame(nil)), 0))
	f.Add(false, []byte(wire.Routed+"srvr"))
	f.Add(true, append(request(wire.OpGetData, get("/")), request(wire.OpSync, syncOf("/"))...))
	f.Add(true, append(request(wire.OpCreate2, create("/a", 100)), request(wire.OpSetData, set("/a"))...))
	f.Add(true, []byte{0, 0x0f, 0xff, 0xff, 1})
	f.Add(true, []byte{0x80, 0, 0, 0})
	f.Fuzz(func(t *testing.T, connected bool, sent []byte) {
		srv := newServer(t)
		var client *peer
		if connected {
			client = srv.connected()
		} else {
			client = srv.dial()
		}
		client.in = append(client.in, sent...)
		n := allocation.Bytes(func() {
			srv.settle()
			client.disconnected = true
			srv.settle()
		})
		if limit := uint64(300*len(sent) + 256<<10); n > limit {
			t.Errorf("%d bytes allocated for %d, want at most %d", n, len(sent), limit)
		}
	})
}
