package clients

import (
	"crypto/tls"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

func setTo(size int) []byte {
	return (&wire.SetDataRequest{Path: []byte("/"), Data: make([]byte, size), Version: -1}).Append(nil)
}

// stepClients steps all connections until they wait. The event loop does nothing.
func (v *server) stepClients() {
	for moved := true; moved; {
		moved = false
		for _, p := range v.clients {
			moved = p.step() || moved
		}
	}
}

// held returns the bytes of requests that the server keeps in memory.
func (v *server) held() int {
	bytes := len(v.submits)
	for _, p := range v.clients {
		bytes += len(p.c.in.b) + p.c.queue.bytes
	}
	return bytes
}

func (v *server) wantNothingCounted() {
	v.t.Helper()
	in := &v.s.intake
	if in.bytes != 0 || len(in.granted)+len(in.waiting) > 0 || v.s.queued.Load() != 0 {
		v.t.Errorf("the intake counts %d bytes, %d claims wait, and queues count %d bytes", in.bytes, len(in.waiting), v.s.queued.Load())
	}
}

func TestManyWritersWait(t *testing.T) {
	const writeBytes, writers = 256 << 10, 100
	for name, c := range map[string]struct {
		size, count int
		afterSync   bool
	}{
		"long writes":          {size: 200_000, count: 2},
		"medium writes":        {size: 30_000, count: 4},
		"short writes":         {size: 1000, count: 100},
		"writes after a sync":  {size: 200_000, count: 2, afterSync: true},
		"longer than the room": {size: 1_048_000, count: 1},
	} {
		v := newServer(t, func(o *Options) { o.WriteBytesMax = writeBytes })
		bystander := v.connected()
		for range writers {
			v.connected()
		}
		for _, p := range v.clients[1:] {
			p.c.ReleaseBuffer() // as an idle connection does
			if c.afterSync {
				p.write(0, wire.OpSync, syncOf("/"))
			}
			for range c.count {
				p.write(1, wire.OpSetData, setTo(c.size))
			}
		}
		for _, p := range v.clients[1:] {
			for p.step() {
			}
		}
		most := 8*writeBytes + 2*c.size + writers*2*shortInputBytes
		if c.afterSync {
			most += writers * inputBytes
		}
		if got := v.held(); got > most {
			t.Errorf("%s: the server holds %d bytes, want at most %d", name, got, most)
		}
		bystander.write(1, wire.OpSetData, set("/"))
		v.stepClients()
		if bystander.c.queue.writes != 1 {
			t.Errorf("%s: the short write of another client waits", name)
		}
		v.settle()
		for _, p := range v.clients[1:] {
			if got := len(p.replies()); got < c.count {
				t.Fatalf("%s: %d of %d writes were answered", name, got, c.count)
			}
		}
		v.wantNothingCounted()
	}
}

func TestStalledFrameGivesWay(t *testing.T) {
	v := newServer(t, func(o *Options) { o.WriteBytesMax = 64 << 10 })
	stalled, leaver, next := v.connected(), v.connected(), v.connected()
	stalled.write(1, wire.OpSetData, setTo(200_000))
	stalled.in = stalled.in[:100_000]
	v.settle()
	v.now += stalledAfter
	v.s.Sweep(stalledAfter)
	if stalled.closed {
		t.Fatal("a slow client was disconnected, although no other one waits")
	}
	leaver.write(1, wire.OpSetData, setTo(200_000))
	next.write(1, wire.OpSetData, setTo(200_000))
	v.settle()
	expect(t, next)
	leaver.c.abort()
	if heard := v.s.Sweep(stalledAfter); len(heard) == 0 {
		t.Error("a client that waits for room does not count as active")
	}
	v.settle()
	expect(t, next, "1:0")
	if !stalled.closed {
		t.Error("the client that has stalled is still connected")
	}
	v.wantNothingCounted()
}

func TestTLSBuffersAreCountedAndGivenBack(t *testing.T) {
	const count = 10
	limit := int64(count * (ConnectionBytes + tlsIdleBytes + 1000))
	v := newServer(t, func(o *Options) { o.SessionsBytesMax = limit })
	for range count {
		v.connected().c.Secure(&tls.ConnectionState{})
	}
	used := func() int64 { return v.s.Memory()[PartSessions].Bytes }
	if used() < limit*9/10 {
		t.Errorf("%d sessions with TLS count as %d bytes", count, used())
	}
	for _, p := range v.clients {
		p.write(1, wire.OpSetData, setTo(20_000))
	}
	v.settle()
	if used() <= 2*limit {
		t.Errorf("after long records, they count as %d bytes", used())
	}
	v.s.Sweep(stalledAfter)
	left := 0
	for _, p := range v.clients {
		if p.ended {
			p.left = true
			left++
		}
	}
	v.settle()
	if left == count || used() > 2*limit {
		t.Errorf("%d clients were disconnected, and the rest counts as %d bytes", left, used())
	}
}
