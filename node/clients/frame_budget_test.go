package clients

import (
	"crypto/tls"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/input"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func setTo(size int) []byte {
	return (&wire.SetDataRequest{Path: []byte("/"), Data: make([]byte, size), Version: -1}).Append(nil)
}

// stepClients steps all connections until they wait. The event loop does nothing.
func (srv *server) stepClients() {
	for moved := true; moved; {
		moved = false
		for _, client := range srv.clients {
			moved = client.step() || moved
		}
	}
}

// heldBytes returns the bytes of requests that the server keeps in memory.
func (srv *server) heldBytes() int {
	bytes := len(srv.submits)
	for _, client := range srv.clients {
		bytes += client.conn.in.Size() + client.conn.queue.Bytes()
	}
	return bytes
}

func (srv *server) wantNothingCounted() {
	srv.t.Helper()
	s := srv.service
	for name, b := range map[string]*budget.Budget{"frames": s.frames.Admitted, "unauthenticated frames": s.frames.Unauthenticated,
		"replies": s.unread.Budget(), "renewals": s.renewals, "drops": s.drops} {
		assert.True(srv.t, b.Idle(), "the budget for %s is idle", name)
	}
	assert.Zero(srv.t, s.queues.Bytes(), "bytes in queues")
	assert.Zero(srv.t, s.unread.Bytes(), "unread bytes")
}

func TestManyWritersWait(t *testing.T) {
	const writeBytes, writers = 256 << 10, 100
	for name, test := range map[string]struct {
		size, count int
		afterSync   bool
	}{
		"long writes":           {size: 200_000, count: 2},
		"medium writes":         {size: 30_000, count: 4},
		"short writes":          {size: 1000, count: 100},
		"writes after a sync":   {size: 200_000, count: 2, afterSync: true},
		"longer than the limit": {size: 1_048_000, count: 1},
	} {
		srv := newServer(t, func(o *Options) { o.WriteBytesMax = writeBytes })
		bystander := srv.connected()
		for range writers {
			srv.connected()
		}
		for _, client := range srv.clients[1:] {
			client.conn.ReleaseBuffer() // as an idle connection does
			if test.afterSync {
				client.write(0, wire.OpSync, syncOf("/"))
			}
			for range test.count {
				client.write(1, wire.OpSetData, setTo(test.size))
			}
		}
		for _, client := range srv.clients[1:] {
			for client.step() {
			}
		}
		limit := 8*writeBytes + 2*test.size + writers*2*input.ShortBytes
		if test.afterSync {
			limit += writers * input.PooledBytes
		}
		if got := srv.heldBytes(); got > limit {
			t.Errorf("%s: the server holds %d bytes, want at most %d", name, got, limit)
		}
		bystander.write(1, wire.OpSetData, set("/"))
		srv.stepClients()
		if bystander.conn.queue.WritesInFlight() != 1 {
			t.Errorf("%s: the short write of another client waits", name)
		}
		srv.settle()
		for _, client := range srv.clients[1:] {
			if got := len(client.replies()); got < test.count {
				t.Fatalf("%s: %d of %d writes were answered", name, got, test.count)
			}
		}
		srv.wantNothingCounted()
	}
}

// TestLongWriteCountsOnceItIsAdmitted: under load, the collector stops many connections between their admission and their write.
func TestLongWriteCountsOnceItIsAdmitted(t *testing.T) {
	srv := newServer(t, oneLongFrame)
	first := srv.connected()
	second := srv.connected()
	write := append(wire.AppendInt(wire.AppendInt(nil, 1), int32(wire.OpSetData)), setTo(100_000)...)
	if admitted, _ := first.conn.admitRequestOrPause(write); !admitted {
		t.Fatal("the first write must wait")
	}
	if admitted, _ := second.conn.admitRequestOrPause(write); admitted {
		t.Error("the second write has passed the limit")
	}
	first.conn.submitWrites() // nothing, as after an invalid request
	srv.wantNothingCounted()
}

func TestShortWritesKeepNoLongWriteOut(t *testing.T) {
	srv := newServer(t, oneLongFrame)
	long := srv.connected()
	for range 50 {
		srv.connected()
	}
	for _, client := range srv.clients[1:] {
		client.write(1, wire.OpSetData, setTo(3900))
	}
	srv.stepClients()
	long.write(1, wire.OpSetData, setTo(10_000))
	srv.stepClients()
	if long.conn.queue.WritesInFlight() != 1 {
		t.Error("the long write waits for short ones, which can come without end")
	}
	srv.settle()
	expect(t, long, "1:0")
	if _, counted := srv.service.writes.InFlight(); counted != 0 {
		t.Errorf("%d bytes count as in flight", counted)
	}
}

func TestSlowSendersDoNotExhaustASmallServer(t *testing.T) {
	srv := newServer(t, func(o *Options) {
		o.WriteBytesMax = 1 << 20
		o.IntakeBytesMax = 16 << 20
	})
	quick := srv.connected()
	for range 15 {
		slow := srv.connected()
		slow.write(1, wire.OpSetData, setTo(1_040_000))
		slow.in = slow.in[:100_000]
	}
	srv.settle()
	quick.write(1, wire.OpSetData, setTo(50_000))
	srv.settle()
	expect(t, quick, "1:0")
}

func TestFramesDoNotWaitBehindMuchLongerOnes(t *testing.T) {
	for _, test := range []struct{ slow, quick int }{{1_000_000, 5000}, {1_000_000, 128 << 10}, {128 << 10, 5000}} {
		srv := newServer(t, func(o *Options) { o.IntakeBytesMax = 2 << 20 })
		quick := srv.connected()
		quick.conn.ReleaseBuffer() // as an idle connection does
		for range 20 {
			slow := srv.connected()
			slow.write(1, wire.OpSetData, setTo(test.slow))
			slow.in = slow.in[:100_000]
			srv.settle()
		}
		if got := quick.call(wire.OpSetData, setTo(test.quick)); got != "0" || !srv.service.frames.Admitted.Contended() {
			t.Errorf("%+v: got %q; others wait: %t", test, got, srv.service.frames.Admitted.Contended())
		}
	}
}

func TestStalledFrameLosesItsMemory(t *testing.T) {
	srv := newServer(t, oneLongFrame)
	stalled, leaver, next := srv.connected(), srv.connected(), srv.connected()
	stalled.write(1, wire.OpSetData, setTo(200_000))
	stalled.in = stalled.in[:100_000]
	srv.settle()
	srv.now += stalledAfter
	srv.service.SweepTimeouts(stalledAfter)
	if stalled.closed {
		t.Fatal("a slow client was disconnected, although no other one waits")
	}
	leaver.write(1, wire.OpSetData, setTo(200_000))
	next.write(1, wire.OpSetData, setTo(200_000))
	srv.settle()
	expect(t, next)
	leaver.conn.abort()
	if active := srv.service.SweepTimeouts(stalledAfter); len(active) == 0 {
		t.Error("a client that waits for space does not count as active")
	}
	srv.settle()
	expect(t, next, "1:0")
	if !stalled.closed {
		t.Error("the client that has stalled is still connected")
	}
	srv.wantNothingCounted()
}

// oneLongFrame leaves memory for one frame of 200,000 bytes.
func oneLongFrame(o *Options) { o.WriteBytesMax = 64 << 10 }

func TestUnauthenticatedClientsHaveTheirOwnBudget(t *testing.T) {
	srv := newServer(t, oneLongFrame, func(o *Options) {
		providers, err := auth.New(auth.Options{Enforce: []string{"digest"}})
		require.NoError(t, err)
		o.Auth = providers
	})
	client := srv.connected()
	client.write(0, wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("app:secret")}).Append(nil))
	srv.settle()
	client.replies()
	withoutLogin := srv.connected()
	withoutSession := srv.dial()
	for _, client := range []*peer{withoutLogin, withoutSession} {
		client.write(1, wire.OpSetData, setTo(200_000))
		client.in = client.in[:wire.FrameHeaderBytes]
	}
	srv.settle()
	client.write(1, wire.OpSetData, setTo(200_000))
	srv.settle()
	expect(t, client, "1:0")

	srv.now += stalledAfter
	srv.service.SweepTimeouts(stalledAfter)
	srv.settle()
	if !withoutLogin.closed {
		t.Error("an unauthenticated client that has stalled keeps the memory of the next one")
	}
	withoutSession.disconnected = true
	srv.settle()
	srv.wantNothingCounted()
}

func TestSlowedClientsClaimNoMemoryWhileTheyWait(t *testing.T) {
	srv := newServer(t, oneLongFrame)
	slowed := srv.connected()
	other := srv.connected()
	slowed.call(wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("batch:secret")}).Append(nil))
	slowAll(t, srv, 1, func(c tree.Client) bool { return slices.Contains(c.Identities, "digest:batch") })
	for xid := range int32(3) {
		slowed.write(xid, wire.OpSetData, setTo(200_000))
	}
	srv.settle()
	expect(t, slowed, "0:0")
	other.write(1, wire.OpSetData, setTo(200_000))
	srv.settle()
	expect(t, other, "1:0")
	srv.advanceTime(1500 * time.Millisecond)
	expect(t, slowed, "1:0")
	srv.advanceTime(time.Second)
	expect(t, slowed, "2:0")
	srv.wantNothingCounted()
}

func TestFrameBehindUnreadRepliesLosesItsMemory(t *testing.T) {
	srv := newServer(t, oneLongFrame)
	frozen := srv.connected()
	next := srv.connected()
	frozen.call(wire.OpCreate, create("/large", 500_000))
	frozen.sendSpace = 0
	frozen.write(1, wire.OpSetData, set("/"))
	frozen.write(2, wire.OpGetData, get("/large"))
	frozen.write(3, wire.OpSetData, setTo(200_000))
	for !frozen.conn.frame.HasClaim() {
		frozen.step()
	}
	srv.apply(-1)
	next.write(1, wire.OpSetData, setTo(200_000))
	srv.settle()
	srv.now += stalledAfter
	srv.service.SweepTimeouts(stalledAfter)
	srv.settle()
	expect(t, next, "1:0")
	srv.wantNothingCounted()
}

// TestLongWriteWaitsOnlyForBytes: clients with one short write each can keep the number of writes above its limit for ever.
func TestLongWriteWaitsOnlyForBytes(t *testing.T) {
	srv := newServer(t, oneLongFrame, func(o *Options) { o.OutstandingMax = 2 })
	for range 6 {
		srv.connected()
	}
	first := srv.clients[0]
	long := srv.clients[1]
	first.write(1, wire.OpSetData, setTo(100_000))
	first.stepAll()
	for _, client := range srv.clients[2:] {
		client.write(1, wire.OpSetData, set("/"))
		client.stepAll()
	}
	long.write(1, wire.OpSetData, setTo(5000))
	long.stepAll()
	if long.conn.queue.WritesInFlight() != 0 {
		t.Error("it has passed the limit for bytes")
	}
	srv.apply(1)
	long.stepAll()
	if long.conn.queue.WritesInFlight() != 1 {
		t.Error("it waits for the short writes of others")
	}
}

// TestTLSBuffersUseFreeMemoryFirst: a limit that an operator wrote for 0.4.0 must admit as many sessions as it did then.
func TestTLSBuffersUseFreeMemoryFirst(t *testing.T) {
	const count = 10
	srv := newServer(t, func(o *Options) {
		o.SessionsBytesMax = (count + 1) * ConnectionBytes
		o.TotalMemoryBytes = 1 << 20
	})
	for range count {
		client := srv.connected()
		client.conn.AuthenticateTLS(&tls.ConnectionState{})
		client.call(wire.OpSetData, setTo(20_000))
	}
	srv.service.SweepTimeouts(stalledAfter)
	if u := srv.service.MemoryUsage()[usage.Sessions]; u.Bytes > u.Max || slices.ContainsFunc(srv.clients, func(client *peer) bool { return client.writeClosed }) {
		t.Errorf("memory is free, but the sessions count as %d of %d bytes, or one was disconnected", u.Bytes, u.Max)
	}
	srv.clients[0].call(wire.OpCreate, create("/large", 600_000))
	if u := srv.service.MemoryUsage()[usage.Sessions]; u.Bytes <= u.Max {
		t.Errorf("the tree has taken that memory, but the sessions count as %d of %d bytes", u.Bytes, u.Max)
	}
}

func TestTLSBuffersAreCountedAndFreed(t *testing.T) {
	const count = 10
	limit := int64(count * (ConnectionBytes + usage.TLSIdleBytes + usage.TLSRecordBytes/2))
	srv := newServer(t, func(o *Options) {
		o.SessionsBytesMax = limit
		o.TotalMemoryBytes = 1
	})
	for range count {
		srv.connected().conn.AuthenticateTLS(&tls.ConnectionState{})
	}
	used := func() int64 { return srv.service.MemoryUsage()[usage.Sessions].Bytes }
	if used() < count*(ConnectionBytes+usage.TLSIdleBytes) {
		t.Errorf("%d sessions with TLS count as %d bytes", count, used())
	}
	for _, client := range srv.clients {
		client.write(1, wire.OpSetData, setTo(20_000))
	}
	srv.settle()
	if used() <= limit {
		t.Errorf("after long records, they count as %d bytes", used())
	}
	srv.service.SweepTimeouts(stalledAfter)
	left := 0
	for _, client := range srv.clients {
		if client.writeClosed {
			client.disconnected = true
			left++
		}
	}
	srv.settle()
	if left == count || used() > limit {
		t.Errorf("%d clients were disconnected, and the rest counts as %d bytes", left, used())
	}
}
