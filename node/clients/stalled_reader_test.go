package clients

import (
	"fmt"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestClientThatReadsOnlyAfterSending does what kazoo does. Each letter is a request: g reads a large znode, s and S are a
// short and a long write, and y is a sync.
func TestClientThatReadsOnlyAfterSending(t *testing.T) {
	for _, ops := range []string{"gS", "ggS", "gsSgS", "sggyS"} {
		srv := newServer(t)
		client := srv.connected()
		client.call(wire.OpCreate, create("/large", 900_000))
		client.sendSpace = 0
		var want []string
		for i, op := range ops {
			xid := int32(i + 1)
			switch op {
			case 'g':
				client.write(xid, wire.OpGetData, get("/large"))
			case 's':
				client.write(xid, wire.OpSetData, set("/"))
			case 'S':
				client.write(xid, wire.OpSetData, setTo(900_000))
			case 'y':
				client.write(xid, wire.OpSync, syncOf("/"))
			}
			want = append(want, fmt.Sprint(xid, ":0"))
			srv.advanceTime(2 * flowcontrol.ReaderTimeout)
		}
		if len(client.in) > 0 {
			t.Fatalf("%s: the client cannot send the last %d bytes", ops, len(client.in))
		}
		if unread := client.conn.out.Len(); unread > 1_000_000 {
			t.Errorf("%s: the output has grown to %d bytes", ops, unread)
		}
		client.allowOutput(10 << 20)
		srv.settle()
		expect(t, client, want...)
		srv.wantNothingCounted()
	}
}

// TestStalledReadersStayWithinTheQueues: their writes wait in memory that no admission counts.
func TestStalledReadersStayWithinTheQueues(t *testing.T) {
	const writeBytes, size = 256 << 10, 200_000
	srv := newServer(t, func(o *Options) { o.WriteBytesMax = writeBytes })
	srv.connected().call(wire.OpCreate, create("/large", 300_000))
	for range 30 {
		srv.connected()
	}
	stalled := srv.clients[1:]
	for _, client := range stalled {
		client.sendSpace = 0
		client.write(1, wire.OpGetData, get("/large"))
		client.write(2, wire.OpSetData, setTo(size))
	}
	before := srv.zxid
	srv.advanceTime(2 * flowcontrol.ReaderTimeout)
	if queued := srv.service.queues.Bytes(); queued == 0 || queued > 2*writeBytes+size {
		t.Errorf("the queues have %d bytes", queued)
	}
	if srv.zxid != before {
		t.Error("a write was applied, although its client reads no replies")
	}
	for _, client := range stalled {
		client.allowOutput(1 << 20)
	}
	srv.settle()
	for _, client := range stalled {
		expect(t, client, "1:0", "2:0")
	}
	srv.wantNothingCounted()
}

func TestStalledReadersDoNotBlockLongWrites(t *testing.T) {
	srv := newServer(t, oneLongFrame, func(o *Options) { o.IntakeBytesMax = 1 << 20 })
	quick := srv.connected()
	quick.call(wire.OpCreate, create("/large", 300_000))
	for range 20 {
		client := srv.connected()
		client.sendSpace = 0
		client.write(1, wire.OpGetData, get("/large"))
		client.write(2, wire.OpSetData, setTo(200_000))
		srv.settle()
	}
	srv.advanceTime(2 * flowcontrol.ReaderTimeout)
	quick.write(1, wire.OpSetData, setTo(200_000))
	srv.settle()
	expect(t, quick, "1:0")
	for _, client := range srv.clients[1:] {
		client.allowOutput(1 << 20)
		srv.settle()
		expect(t, client, "1:0", "2:0")
	}
	srv.wantNothingCounted()
}

func TestStalledReaderIsReadOnceQueuesHaveSpace(t *testing.T) {
	srv := newServer(t, oneLongFrame)
	other := srv.connected()
	stalled := srv.connected()
	other.call(wire.OpCreate, create("/large", 300_000))
	other.write(1, wire.OpSetData, setTo(200_000))
	rest := other.in[100_000:]
	other.in = other.in[:100_000]
	stalled.sendSpace = 0
	stalled.write(1, wire.OpGetData, get("/large"))
	stalled.write(2, wire.OpSetData, setTo(200_000))
	srv.advanceTime(2 * flowcontrol.ReaderTimeout)
	other.in = rest
	srv.advanceTime(2 * flowcontrol.ReaderTimeout)
	if len(stalled.in) > 0 {
		t.Errorf("the client cannot send the last %d bytes", len(stalled.in))
	}
}

// ZooKeeper's C client sends no ping while it waits for a reply.
func TestSlowReaderCountsAsActive(t *testing.T) {
	for _, ops := range []string{"gggggg", "gsggggg", "sgsgsgsgsgs"} {
		srv := newServer(t)
		client := srv.connected()
		client.call(wire.OpCreate, create("/large", 300_000))
		client.sendSpace = 0
		for i, op := range ops {
			if op == 'g' {
				client.write(int32(i), wire.OpGetData, get("/large"))
			} else {
				client.write(int32(i), wire.OpSetData, set("/"))
			}
		}
		srv.advanceTime(2 * flowcontrol.ReaderTimeout)
		srv.sweep()
		for read := range 3 {
			if active := srv.sweep(); len(active) != 1 {
				t.Errorf("%s: after %d long replies, %d sessions count as active", ops, read, len(active))
			}
			client.allowOutput(310_000)
			srv.settle()
		}
		client.allowOutput(10 << 20)
		srv.settle()
		if active := srv.sweep(); len(active) != 0 {
			t.Errorf("%s: a silent client that has all its replies counts as active", ops)
		}
	}
}
