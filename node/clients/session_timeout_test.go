package clients

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Rule timeouts-never-shrink-unasked: a session of 40 s comes to a server that grants at most 10 s.
func TestASessionKeepsItsTimeoutUnderALowerLimit(t *testing.T) {
	for askedMs, wantMs := range map[int32]int32{60_000: 40_000, 40_000: 40_000, 20_000: 20_000, 5000: 5000, -1: 1000} {
		server := newServer(t, func(o *Options) { o.MaxSessionMs = 40_000 })
		connect := func(session wire.ConnectResponse, timeoutMs int32) wire.ConnectResponse {
			client := server.dial()
			req := wire.ConnectRequest{TimeoutMs: timeoutMs, SessionID: session.SessionID, Password: session.Password[:]}
			client.in = wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0)
			server.settle()
			return client.readConnectResponse()
		}
		session := connect(wire.ConnectResponse{}, 60_000)
		server.service.opt.MaxSessionMs = 10_000

		require.Equal(t, wantMs, connect(session, askedMs).TimeoutMs, "asked for %d ms", askedMs)
		stored, _ := server.service.state.Current().Tree.Session(uint64(session.SessionID))
		require.Equal(t, wantMs, stored.TimeoutMs)
		require.EqualValues(t, 10_000, connect(wire.ConnectResponse{}, 60_000).TimeoutMs, "a new session")
	}
}
