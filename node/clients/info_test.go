package clients

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestPacketsNeverFall: the traffic of closed connections still counts until it is reset.
func TestPacketsNeverFall(t *testing.T) {
	srv := newServer(t)
	check := func(when string, wantReceived, wantSent uint64) {
		t.Helper()
		if got, waiting := srv.service.Traffic(); got.Received != wantReceived || got.Sent != wantSent || waiting != 0 {
			t.Errorf("%s: got %d received, %d sent, %d waiting, want %d and %d", when, got.Received, got.Sent, waiting, wantReceived, wantSent)
		}
	}
	one, two := srv.connected(), srv.connected()
	for range 10 {
		one.write(1, wire.OpGetData, get("/"))
		two.write(1, wire.OpGetData, get("/"))
	}
	srv.settle()
	check("connected", 22, 22)
	one.disconnected = true
	srv.settle()
	check("one has gone", 22, 22)
	srv.service.ResetConnectionStats()
	check("the connections count again", 22, 22)
	srv.service.ResetTraffic()
	check("the server counts again", 0, 0)
	two.write(1, wire.OpGetData, get("/"))
	srv.settle()
	two.disconnected = true
	srv.settle()
	check("both have gone", 1, 1)
	if got, _ := srv.service.Traffic(); got.BytesReceived == 0 || got.BytesReceived > 100 || got.LastAnswer != int(got.BytesSent) || got.LeastAnswer != got.LongestAnswer {
		t.Errorf("bytes of one request and its answer: %+v", got)
	}
}

func TestTrafficUpdatesTheCounters(t *testing.T) {
	srv := newServer(t)
	srv.connected().call(wire.OpGetData, get("/"))
	srv.service.Traffic()
	if got := srv.service.Counters.Reads.Get().Count; got != 1 {
		t.Errorf("got %d reads, want 1", got)
	}
}
