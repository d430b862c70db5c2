package clients

import (
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestLatencyOfAQueuedReadIncludesItsWait: short reads share a reading of the clock, but only within a step.
func TestLatencyOfAQueuedReadIncludesItsWait(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.zxidOf(wire.OpGetData, get("/"))
	client.write(2, wire.OpSetData, set("/"))
	client.write(3, wire.OpGetData, get("/"))
	for client.step() {
	}
	const wait = 40 * time.Millisecond
	srv.now += wait
	srv.settle()
	if got := client.conn.Info().LastLatency; got != wait {
		t.Errorf("the read behind a write took %v, want %v", got, wait)
	}

	srv.now += wait
	client.zxidOf(wire.OpGetData, get("/"))
	if got := client.conn.Info().LastLatency; got != 0 {
		t.Errorf("a read that did not wait took %v", got)
	}
}
