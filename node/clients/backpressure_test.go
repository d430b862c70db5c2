package clients

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// body sends a read, and returns the body of its reply.
func (p *peer) body(op wire.OpCode, request []byte) []byte {
	p.write(1, op, request)
	p.srv.settle()
	r := wire.NewReader(p.out)
	reply := r.Buffer()
	if !r.OK() || len(r.Rest()) > 0 {
		p.srv.t.Fatalf("got %d bytes that are not one frame", len(p.out))
	}
	p.out = nil
	return reply[wire.ReplyHeaderBytes:]
}

// slowReader returns a client that has asked for a znode, and reads nothing yet.
func (srv *server) slowReader(path string) *peer {
	client := srv.connected()
	client.sendSpace = 0
	client.write(1, wire.OpGetData, getAndWatch(path))
	srv.settle()
	return client
}

// isShared reports whether the client would get a shared reply.
func (p *peer) isShared(op wire.OpCode, path string) bool {
	key := p.conn.cacheKey(&pendingRead{op: op, body: get(path), result: tree.ReadResult{Path: []byte(path)}})
	return p.srv.service.replyCache.Find(key) != nil
}

func wantPause(t *testing.T, client *peer, want flowcontrol.Reason) {
	t.Helper()
	if got := client.conn.PauseReason(); got != want {
		t.Errorf("the pause is %q, want %q", got, want)
	}
}

func TestManyReadersShareOneReply(t *testing.T) {
	const size = 500_000
	srv := newServer(t, func(o *Options) { o.UnreadBytesMax = 8 * size })
	writer := srv.connected()
	writer.call(wire.OpCreate, create("/large", size))
	for range 100 {
		wantPause(t, srv.slowReader("/large"), flowcontrol.UnreadOutput)
	}
	if unread := srv.service.unread.Bytes(); unread < 2*size || unread > 4*size {
		t.Errorf("the replies take %d bytes, want two of their own and a shared one", unread)
	}
	writer.call(wire.OpSetData, set("/large"))
	for _, client := range srv.clients[1:] {
		client.allowOutput(2 * size)
		srv.settle()
		if len(client.out) < size {
			t.Fatalf("a reader got %d bytes", len(client.out))
		}
		expect(t, client, "1:0", "event")
	}
	if unread := srv.service.unread.Bytes(); unread != 0 {
		t.Errorf("%d bytes still count as unread", unread)
	}
	srv.sweep()
	srv.sweep()
	if srv.service.replyCache.Len() > 0 {
		t.Error("the reply is kept although no one reads it")
	}
}

// TestSharedRepliesEqualEncodedOnes compares them with those of a server that shares none.
func TestSharedRepliesEqualEncodedOnes(t *testing.T) {
	sharing := newServer(t, func(o *Options) { o.LongBytes = 4 }).connected()
	plain := newServer(t, func(o *Options) { o.LongBytes = 1 << 30 }).connected()
	linearizable := (&wire.LinearizableRequest{Op: wire.OpGetChildren, Body: get("/a")}).Append(nil)
	changes := []struct {
		op   wire.OpCode
		body []byte
	}{
		{wire.OpCreate, create("/a", 100)},
		{wire.OpCreate, create("/a/b", 0)},
		{wire.OpSetData, (&wire.SetDataRequest{Path: []byte("/a"), Data: bytes.Repeat([]byte("x"), 100), Version: -1}).Append(nil)},
		{wire.OpCreate, create("/a/c", 0)},
		{wire.OpDelete, (&wire.PathVersionRequest{Path: []byte("/a/b"), Version: -1}).Append(nil)},
	}
	for i, change := range changes {
		if got, want := sharing.call(change.op, change.body), plain.call(change.op, change.body); got != want {
			t.Errorf("change %d: got %s, want %s", i, got, want)
		}
		for _, op := range slices.Repeat([]wire.OpCode{wire.OpGetData, wire.OpGetChildren, wire.OpGetChildren2, wire.OpLinearizable}, 4) {
			request := get("/a")
			if op == wire.OpLinearizable {
				request = linearizable
			}
			if got, want := sharing.body(op, request), plain.body(op, request); !bytes.Equal(got, want) {
				t.Errorf("%s after change %d: got %q, want %q", op, i, got, want)
			}
		}
		sharing.body(wire.OpGetChildren, getAndWatch("/a"))
		plain.body(wire.OpGetChildren, getAndWatch("/a"))
	}
	if !sharing.isShared(wire.OpGetChildren2, "/a") {
		t.Error("nothing was shared")
	}
}

func TestSharedReplyKeepsEachReadersLimits(t *testing.T) {
	srv := newServer(t)
	owner, unauthenticatedClient, smallReader := srv.connected(), srv.connected(), srv.connected()
	for _, client := range []*peer{owner, smallReader} {
		client.call(wire.OpAuth, (&wire.AuthPacket{Scheme: []byte("digest"), Auth: []byte("app:secret")}).Append(nil))
	}
	secret := wire.CreateRequest{Path: []byte("/secret"), Data: make([]byte, 200_000),
		ACL: wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "auth"}})}
	owner.call(wire.OpCreate, secret.Append(nil))
	smallReader.call(wire.OpSetReplyLimit, (&wire.ReplyLimit{Bytes: 100_000}).Append(nil))
	for range 3 {
		if got := len(owner.body(wire.OpGetData, get("/secret"))); got < 200_000 {
			t.Fatalf("the owner got %d bytes", got)
		}
	}
	for client, want := range map[*peer]wire.ErrorCode{unauthenticatedClient: wire.ErrNoAuth, smallReader: wire.ErrReplyTooLarge} {
		if got := client.call(wire.OpGetData, get("/secret")); got != fmt.Sprint(int32(want)) {
			t.Errorf("got %s, want %d", got, want)
		}
	}
}

// withLowReplyMemory returns a server with ten large znodes, and two clients whose unread replies take the memory for all.
func withLowReplyMemory(t *testing.T) (srv *server, first, second *peer) {
	srv = newServer(t, func(o *Options) {
		o.UnreadBytesMax = 1_700_000
		o.CostlySteps = 1
	})
	writer := srv.connected()
	for i := range 10 {
		writer.call(wire.OpCreate, create(fmt.Sprint("/", i), 400_000))
	}
	return srv, srv.slowReader("/0"), srv.slowReader("/1")
}

func TestReadsOfDifferentLargeZnodesWaitForMemory(t *testing.T) {
	srv, first, second := withLowReplyMemory(t)
	readers := []*peer{first, second}
	for i := 2; i < 10; i++ {
		client := srv.connected()
		client.sendSpace = 0
		if i%2 == 1 { // the read is queued
			client.write(0, wire.OpSync, syncOf("/"))
		}
		client.write(1, wire.OpGetData, get(fmt.Sprint("/", i)))
		srv.settle()
		readers = append(readers, client)
	}
	wantPause(t, readers[2], flowcontrol.ReplyPermit)
	if got := srv.clients[0].call(wire.OpGetData, get("/")); got != "0" {
		t.Errorf("a short read got %q", got)
	}
	srv.sweep()
	if active := srv.sweep(); len(active) != len(readers) {
		t.Errorf("%d of %d waiting clients count as active", len(active), len(readers))
	}
	for i, client := range readers {
		client.allowOutput(1 << 20)
		srv.settle()
		if got := client.replies(); client.closed || !slices.Contains(got, "1:0") {
			t.Errorf("reader %d got %v; closed: %t", i, got, client.closed)
		}
	}
	srv.wantNothingCounted()
}

func TestOnlyAReaderWithoutProgressIsClosed(t *testing.T) {
	srv, slow, frozen := withLowReplyMemory(t)
	pass := func() {
		for range stalledAfter/time.Second + 2 {
			srv.now += time.Second
			slow.undelivered++
			srv.service.SweepTimeouts(time.Second)
			srv.settle()
		}
	}
	pass()
	if frozen.closed {
		t.Fatal("a client was disconnected, although no other one waits")
	}
	waiting := srv.connected()
	waiting.write(1, wire.OpGetData, get("/2"))
	srv.settle()
	pass()
	expect(t, waiting, "1:0")
	if slow.closed || !frozen.closed {
		t.Errorf("closed: the slow client %t, the frozen one %t", slow.closed, frozen.closed)
	}
}

func TestManyWatchesNeedATurn(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.CostlySteps = 4 })
	var paths []string
	for i := range 1000 {
		paths = append(paths, fmt.Sprint("/missing-", i))
	}
	many := (&wire.SetWatches{Exist: wire.NewStrings(paths...)}).Append(nil)
	leaving, aborted, renewing, bystander := srv.connected(), srv.connected(), srv.connected(), srv.connected()
	leaving.call(wire.OpSetWatches, many)

	held, heldToDrop := srv.service.renewals.Claim(0, func() {}), srv.service.drops.Claim(0, func() {})
	leaving.disconnected = true
	aborted.write(1, wire.OpSetWatches, many)
	renewing.write(1, wire.OpSetWatches, many)
	srv.settle()
	for _, client := range []*peer{leaving, aborted, renewing} {
		wantPause(t, client, flowcontrol.WatchPermit)
	}
	if got := bystander.call(wire.OpSetWatches, renewal(1<<40, "/")); got != "0" {
		t.Errorf("the renewal of one watch got %q", got)
	}
	aborted.conn.abort()
	srv.settle()

	held.Release()
	heldToDrop.Release()
	srv.settle()
	expect(t, renewing, "1:0")
	require.Equal(t, len(paths)+1, srv.service.state.Current().Watches.Count())
	srv.wantNothingCounted()
}

func TestWindowHoldsBackAFlood(t *testing.T) {
	const writes = 100
	srv := newServer(t)
	flood, quiet := srv.connected(), srv.connected()
	quiet.call(wire.OpSetData, set("/"))
	for i := range writes {
		flood.write(int32(i), wire.OpSetData, setTo(20_000))
	}
	for range 5 {
		srv.stepClients()
		srv.now += time.Second
		srv.apply(-1)
	}
	srv.stepClients()
	wantPause(t, flood, flowcontrol.WriteWindow)
	if inFlight := flood.conn.queue.WritesInFlight(); inFlight != 2 {
		t.Errorf("%d slow writes are in flight, want as many as fill the narrowest window", inFlight)
	}
	srv.settle()
	if got := len(flood.replies()); got != writes {
		t.Errorf("%d of %d writes were answered", got, writes)
	}
}

func TestShortRepliesDoNotWaitForMemory(t *testing.T) {
	srv, _, _ := withLowReplyMemory(t)
	client := srv.clients[0]
	client.call(wire.OpCreate, create("/list", 0))
	for i := range 1000 {
		client.call(wire.OpCreate, create(fmt.Sprint("/list/", i), 0))
	}
	multiRead := func(path string) []byte {
		return wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpGetData), get(path)...))
	}
	for op, body := range map[wire.OpCode][]byte{
		wire.OpMultiRead:            multiRead("/list"),
		wire.OpGetChildren:          get("/list"),
		wire.OpGetAllChildrenNumber: syncOf("/"),
	} {
		atOnce, queued := srv.connected(), srv.connected()
		atOnce.write(1, op, body)
		queued.write(0, wire.OpSync, syncOf("/"))
		queued.write(1, op, body)
		srv.settle()
		expect(t, atOnce, "1:0")
		expect(t, queued, "0:0", "1:0")
	}
	client.write(1, wire.OpMultiRead, multiRead("/2"))
	srv.settle()
	wantPause(t, client, flowcontrol.ReplyPermit)
}

func TestSlowWatcherLeavesMemoryForReplies(t *testing.T) {
	const limit = 4 << 20
	for name, perMulti := range map[string]int{"single events": 1, "batches": 2500} {
		t.Run(name, func(t *testing.T) {
			srv := newServer(t, func(o *Options) { o.UnreadBytesMax = limit })
			writer, watcher := srv.connected(), srv.connected()
			path := "/" + strings.Repeat("x", 200)
			writer.call(wire.OpCreate, create(path, 0))
			writer.call(wire.OpCreate, create("/large", 100_000))
			watcher.call(wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte(path)}).Append(nil))
			watcher.sendSpace = 0
			changes := wire.AppendMultiEnd(bytes.Repeat(append(wire.AppendMultiOp(nil, wire.OpSetData), set(path)...), perMulti))
			for srv.service.unread.Bytes() < limit/8*5 {
				writer.call(wire.OpMulti, changes)
			}
			if got := writer.call(wire.OpGetData, get("/large")); got != "0" {
				t.Errorf("a long read got %q", got)
			}
			watcher.allowOutput(2 * limit)
			srv.settle()
			require.False(t, watcher.closed)
			srv.wantNothingCounted()
		})
	}
}

func TestWaitingKeepsNoDeadClientAlive(t *testing.T) {
	srv, _, _ := withLowReplyMemory(t)
	client := srv.slowReader("/2")
	wantPause(t, client, flowcontrol.ReplyPermit)
	srv.sweep()
	client.hungUp = true
	if session, _ := client.conn.Session(); slices.Contains(srv.sweep(), session) {
		t.Error("a client that has closed its connection counts as active")
	}
}

// TestWatchesAreDroppedWhileRenewalsWait: until they are, they count toward the limit, and further clients would be disconnected for them.
func TestWatchesAreDroppedWhileRenewalsWait(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.CostlySteps = 4 })
	leaving := srv.reconnectWithWatches("/a", 1000)
	srv.service.renewals.Claim(0, func() {})
	leaving.disconnected = true
	srv.settle()
	if watches := srv.service.state.Current().Watches.Count(); watches != 0 {
		t.Errorf("%d watches are left", watches)
	}
}
