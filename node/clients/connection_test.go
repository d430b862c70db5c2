package clients

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/wire"
)

func expect(t *testing.T, client *peer, want ...string) {
	t.Helper()
	if got := client.replies(); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

// TestBufferedReadsNeedNoFurtherInput: requests that stay in the buffer because the output is full must not
// wait for more input from the client.
func TestBufferedReadsNeedNoFurtherInput(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 2000))
	srv.settle()
	expect(t, client, "1:0")
	const reads = 3000
	for i := range reads {
		client.write(int32(i), wire.OpGetData, get("/a"))
	}
	srv.settle()
	if n := len(client.replies()); n != reads {
		t.Errorf("got %d of %d replies", n, reads)
	}
}

// TestReadsAfterWriteWaitForSlowClient: if a client does not read its replies, the server buffers only a
// limited amount, whatever is in the queue.
func TestReadsAfterWriteWaitForSlowClient(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 500_000))
	srv.settle()
	expect(t, client, "1:0")
	client.sendSpace = 0
	client.write(2, wire.OpSetData, set("/"))
	const reads = 3000
	for i := range reads {
		client.write(int32(3+i), wire.OpGetData, get("/a"))
	}
	srv.settle()
	if n := client.conn.out.Len(); n > 2*DefaultStepBytes+1_000_000 {
		t.Errorf("%d bytes wait for a client that does not read", n)
	}
	answered := 0
	for range 10 * reads {
		client.allowOutput(300_000)
		srv.settle()
		answered += len(client.replies())
	}
	if answered != reads+1 {
		t.Errorf("got %d of %d replies in the end", answered, reads+1)
	}
}

// TestReadsAfterWriteTakeManySteps: the event loop, which applies the write, answers only some of the reads after it.
func TestReadsAfterWriteTakeManySteps(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpSetData, set("/"))
	const reads = stepCostMax + 2000
	for i := range reads {
		client.write(int32(2+i), wire.OpExists, get("/absent"))
	}
	for client.step() {
	}
	srv.apply(-1)
	if n := client.conn.queue.Len(); n < 1000 || n >= reads {
		t.Errorf("%d of %d reads are left to the client's own worker", n, reads)
	}
	srv.settle()
	if n := len(client.replies()); n != reads+1 {
		t.Errorf("got %d of %d replies in the end", n, reads+1)
	}
}

// TestRequestsAreAnsweredInOrder sends mixed requests from a client that reads slowly, while the event loop
// applies writes in portions of all sizes.
func TestRequestsAreAnsweredInOrder(t *testing.T) {
	for portion := 1; portion < 8; portion++ {
		srv := newServer(t, func(o *Options) { o.RequestsPerClient = 50 })
		client := srv.connected()
		client.write(0, wire.OpCreate, create("/a", 100_000))
		srv.settle()
		client.replies()
		client.sendSpace = 0
		want := 0
		for i := range 400 {
			want++
			switch {
			case i%11 == 0:
				client.write(int32(i), wire.OpSync, syncOf("/"))
			case i%7 == 0, i%portion == 1:
				client.write(int32(i), wire.OpCreate, create(fmt.Sprintf("/b%d", i), 0))
			default:
				client.write(int32(i), wire.OpGetData, get("/a"))
			}
		}
		var got []string
		for permits := 0; len(got) < want && permits < 10_000; permits++ {
			client.step()
			for _, w := range srv.started {
				w.Step()
			}
			srv.apply(portion)
			if permits%5 == 0 && srv.readIndexRequested {
				srv.grantReadIndex()
			}
			client.allowOutput(70_000)
			got = append(got, client.replies()...)
		}
		for i, r := range got {
			if r != fmt.Sprintf("%d:0", i) {
				t.Fatalf("portion %d: answer %d is %s", portion, i, r)
			}
		}
		if len(got) != want {
			t.Fatalf("portion %d: %d of %d answers", portion, len(got), want)
		}
	}
}

// TestReadSeesExactlyEarlierWrites: a read between two writes that are applied together sees only the first.
func TestReadSeesExactlyEarlierWrites(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 0))
	client.write(2, wire.OpExists, get("/a"))
	client.write(3, wire.OpExists, get("/b"))
	client.write(4, wire.OpCreate, create("/b", 0))
	client.write(5, wire.OpExists, get("/b"))
	srv.settle()
	expect(t, client, "1:0", "2:0", "3:-101", "4:0", "5:0")
}

// TestWriteWaitsForEarlierSync: if the write were applied before the sync is confirmed, reads in between
// would see it.
func TestWriteWaitsForEarlierSync(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpSync, syncOf("/"))
	client.write(2, wire.OpCreate, create("/a", 0))
	for client.step() {
	}
	if len(srv.submits) > 0 {
		t.Error("the write was submitted before the sync was answered")
	}
	srv.grantReadIndex()
	expect(t, client, "1:0")
	if len(srv.submits) == 0 {
		t.Error("the write was not submitted")
	}
	srv.settle()
	expect(t, client, "2:0")
}

// A sync that did not wake the event loop would wait for the next tick.
func TestSyncWakesTheLoop(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	for xid := int32(1); xid <= 2; xid++ {
		srv.wakes = 0
		client.write(xid, wire.OpSync, syncOf("/"))
		for client.step() {
		}
		if srv.wakes != 1 {
			t.Errorf("sync %d woke the event loop %d times, want once", xid, srv.wakes)
		}
	}
}

// TestSyncWaitsForLaterRound: when a write completes, the sync after it must still wait for its own read
// index.
func TestSyncWaitsForLaterRound(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpSync, syncOf("/"))
	for client.step() {
	}
	srv.round++ // the event loop has asked for the index of the first sync
	client.write(2, wire.OpCreate, create("/a", 0))
	client.write(3, wire.OpSync, syncOf("/"))
	for client.step() {
	}
	srv.round--
	srv.grantReadIndex()
	expect(t, client, "1:0")
	srv.apply(-1)
	expect(t, client, "2:0")
	srv.grantReadIndex()
	expect(t, client, "3:0")
}

// TestLinearizableReadWaitsForIndex also checks that only reads can be linearizable.
func TestLinearizableReadWaitsForIndex(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	ask := func(xid int32, op wire.OpCode) {
		client.write(xid, wire.OpLinearizable, (&wire.LinearizableRequest{Op: op, Body: get("/")}).Append(nil))
		for client.step() {
		}
		expect(t, client)
		srv.grantReadIndex()
	}
	ask(1, wire.OpGetData)
	expect(t, client, "1:0")
	for _, op := range []wire.OpCode{wire.OpCreate, wire.OpSync, wire.OpLinearizable, wire.OpPing, wire.OpListPage} {
		ask(2, op)
		expect(t, client, fmt.Sprintf("2:%d", wire.ErrMarshalling)) // the record of a page is longer
	}
}

// TestWritesOfEarlierConnectionAreDropped: after a client has reconnected, writes that its old socket still
// holds must not be applied.
func TestWritesOfEarlierConnectionAreDropped(t *testing.T) {
	for _, local := range []bool{false, true} {
		srv := newServer(t, func(o *Options) { o.LocalSessions.Enabled = local })
		old := srv.dial()
		session := old.connect(wire.ConnectResponse{})
		old.write(1, wire.OpCreate, create("/late", 0))
		reconnected := srv.dial()
		req := wire.ConnectRequest{TimeoutMs: 10_000, SessionID: session.SessionID, Password: session.Password[:]}
		reconnected.in = wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0)
		for reconnected.step() {
		}
		for old.step() { // the server reads the old input only now
		}
		srv.apply(1)
		for reconnected.step() {
		}
		if answer := reconnected.readConnectResponse(); answer.SessionID != session.SessionID {
			t.Fatalf("local %v: resumed session %x, want %x", local, answer.SessionID, session.SessionID)
		}
		reconnected.write(1, wire.OpSync, syncOf("/"))
		reconnected.write(2, wire.OpExists, get("/late"))
		for reconnected.step() {
		}
		srv.grantReadIndex()
		seen := reconnected.replies()
		srv.apply(-1)
		reconnected.write(3, wire.OpExists, get("/late"))
		srv.settle()
		if again := reconnected.replies(); seen[1][2:] != again[0][2:] {
			t.Errorf("local %v: the client read %s, then %s", local, seen[1], again[0])
		}
		if !old.writeClosed && !old.closed {
			t.Errorf("local %v: the earlier connection is still open", local)
		}
	}
}

// TestLocalSessionMovesAfterItsWrites: reads on the new connection must see the writes of the old one.
func TestLocalSessionMovesAfterItsWrites(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.LocalSessions.Enabled = true })
	old := srv.dial()
	session := old.connect(wire.ConnectResponse{})
	old.write(1, wire.OpCreate, create("/a", 0))
	for old.step() {
	}
	reconnected := srv.dial()
	req := wire.ConnectRequest{TimeoutMs: 10_000, SessionID: session.SessionID, Password: session.Password[:]}
	reconnected.in = wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0)
	for reconnected.step() {
	}
	if len(reconnected.out) > 0 {
		t.Error("the session has moved although a write is still in flight")
	}
	srv.settle()
	if answer := reconnected.readConnectResponse(); answer.SessionID != session.SessionID {
		t.Errorf("resumed session %x, want %x", answer.SessionID, session.SessionID)
	}
}

// TestServerBehindClientRefusesIt: otherwise the client would see older data than before.
func TestServerBehindClientRefusesIt(t *testing.T) {
	srv := newServer(t)
	for ahead, want := range []bool{true, false} {
		client := srv.dial()
		req := wire.ConnectRequest{TimeoutMs: 10_000, LastZxidSeen: int64(srv.service.state.Applied()) + int64(ahead), Password: make([]byte, 16)}
		client.in = wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0)
		srv.settle()
		if answer := client.readConnectResponse(); (answer.SessionID != 0) != want {
			t.Errorf("a client that is %d transactions ahead got session %x", ahead, answer.SessionID)
		}
	}
}

// TestClientThatReadsNoEventsIsClosed: its connection is closed at the documented limit.
func TestClientThatReadsNoEventsIsClosed(t *testing.T) {
	srv := newServer(t)
	writer, watcher := srv.connected(), srv.connected()
	path := "/" + string(make100k())
	writer.write(1, wire.OpCreate, create(path, 0))
	srv.settle()
	watcher.write(1, wire.OpAddWatch, wire.AppendInt(wire.AppendString(nil, path), 0))
	srv.settle()
	expect(t, watcher, "1:0")
	watcher.sendSpace = 0
	for i := range 2 * outBytesMax / len(path) {
		writer.write(int32(2+i), wire.OpSetData, set(path))
		srv.settle()
		if n := watcher.conn.out.Len(); n > outBytesMax+len(path)+100 {
			t.Fatalf("%d bytes of events wait, the limit is %d", n, outBytesMax)
		}
	}
	if !watcher.closed {
		t.Error("the connection is still open")
	}
}

// TestUnreadEventsKeepTheirOrder, with the replies between them, although they fill several buffers.
func TestUnreadEventsKeepTheirOrder(t *testing.T) {
	srv := newServer(t)
	writer, watcher := srv.connected(), srv.connected()
	path := "/" + strings.Repeat("x", 1000)
	writer.write(1, wire.OpCreate, create(path, 0))
	srv.settle()
	watcher.write(0, wire.OpAddWatch, wire.AppendInt(wire.AppendString(nil, path), 0))
	srv.settle()
	expect(t, watcher, "0:0")
	watcher.sendSpace = 0
	var want []string
	for i := range 200 {
		writer.write(2, wire.OpSetData, set(path))
		srv.settle()
		if want = append(want, "event"); i%50 == 0 {
			watcher.write(int32(i), wire.OpExists, get("/"))
			srv.settle()
			want = append(want, fmt.Sprintf("%d:0", i))
		}
	}
	for range 1000 {
		watcher.allowOutput(1000)
		srv.settle()
	}
	expect(t, watcher, want...)
	if n := srv.service.unread.Bytes(); n != 0 {
		t.Errorf("%d bytes still count as unread", n)
	}
}

func make100k() []byte {
	b := make([]byte, 100_000)
	for i := range b {
		b[i] = 'x'
	}
	return b
}

// TestIdentitiesAreLimited: every write contains them.
func TestIdentitiesAreLimited(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	auth := wire.AuthPacket{Scheme: []byte("digest"), Auth: append(make100k(), ":x"...)}
	client.write(1, wire.OpAuth, auth.Append(nil))
	srv.settle()
	expect(t, client, fmt.Sprintf("1:%d", wire.ErrAuthFailed))
}

// TestThrottledClientCountsAsActive: its pings wait in a socket that the server does not read.
func TestThrottledClientCountsAsActive(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.RequestsPerClient = 10 })
	client := srv.connected()
	for i := range 100 {
		client.write(int32(i), wire.OpCreate, create(fmt.Sprintf("/%d", i), 0))
	}
	for client.step() {
	}
	for range 3 {
		srv.now += time.Second
		if active := srv.service.SweepTimeouts(time.Second); len(active) != 1 {
			t.Fatalf("%d sessions count as active, want the one that waits", len(active))
		}
	}
	srv.settle()
	srv.service.SweepTimeouts(time.Second)
	if active := srv.service.SweepTimeouts(time.Second); len(active) != 0 {
		t.Error("a silent client counts as active")
	}
}

// TestWritesInFlightAreLimited: connections with writes in flight wait, and continue when the writes of
// others are answered or their connections closed.
func TestWritesInFlightAreLimited(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.OutstandingMax = 5 })
	first, second := srv.connected(), srv.connected()
	for i := range 10 {
		first.write(int32(i), wire.OpSetData, set("/"))
	}
	for first.step() {
	}
	second.write(1, wire.OpSetData, set("/"))
	for second.step() {
	}
	second.write(2, wire.OpSetData, set("/"))
	for second.step() {
	}
	if second.conn.queue.Len() != 1 || second.state != worker.Parked {
		t.Errorf("%d requests were accepted, and the connection is in state %d; want one and a wait", second.conn.queue.Len(), second.state)
	}
	first.conn.abort() // its replies will find no connection
	for second.step() {
	}
	if second.conn.queue.Len() != 2 {
		t.Errorf("%d requests were accepted after the other client disconnected, want 2", second.conn.queue.Len())
	}
	first.disconnected = true
	srv.settle()
	expect(t, second, "1:0", "2:0")
	if writes, bytes := srv.service.writes.InFlight(); writes != 0 || bytes != 0 {
		t.Errorf("%d writes of %d bytes count as in flight", writes, bytes)
	}
}

func TestRequestsThatWaitedTooLongAreRefused(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.Throttle = Throttle{Requests: 10, RefuseWait: time.Millisecond} })
	client := srv.connected()
	srv.service.writes.AddInFlight(11, 0)
	client.write(1, wire.OpCreate, create("/refused", 0))
	client.write(2, wire.OpPing, nil)
	for client.step() {
	}
	if n := srv.service.Counters.ThrottleWaits.Load(); n != 1 {
		t.Errorf("%d waits are counted, want 1", n)
	}
	srv.now += 2 * time.Millisecond
	srv.service.writes.Release(11, 0)
	srv.settle()
	expect(t, client, fmt.Sprintf("1:%d", wire.ErrThrottledOp), "-2:0")
	if n := srv.service.Counters.Throttled.Load(); n != 1 {
		t.Errorf("%d refusals are counted, want 1", n)
	}
}

func TestLargeRequestsAreLimited(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.Throttle = Throttle{LargeThreshold: 1000, LargeBytesMax: 5000} })
	first, second := srv.connected(), srv.connected()
	large := (&wire.SetDataRequest{Path: []byte("/none"), Data: make([]byte, 3000), Version: -1}).Append(nil)
	for i := range 5 { // one at a time, there is space for each, whatever its result
		first.write(int32(i), wire.OpSetData, large)
		srv.settle()
		expect(t, first, fmt.Sprintf("%d:-101", i))
	}
	first.write(9, wire.OpSetData, large)
	rest := first.in[10:]
	first.in = first.in[:10]
	srv.settle()
	if n := srv.service.large.Bytes(); n == 0 {
		t.Error("a request that is being received does not count")
	}
	second.write(1, wire.OpSetData, large)
	srv.settle()
	if !second.writeClosed || srv.service.Counters.LargeRejected.Load() != 1 {
		t.Error("a large request above the limit was not refused")
	}
	first.in = rest
	srv.settle()
	expect(t, first, "9:-101")
	first.write(10, wire.OpSetData, large)
	first.in = first.in[:10]
	srv.settle()
	first.disconnected = true
	srv.settle()
	if n := srv.service.large.Bytes(); n != 0 {
		t.Errorf("%d bytes are counted without any connection", n)
	}
}

// TestSilentConnectionsAreClosed: one without a connect request, and one whose client does not disconnect
// after the last reply.
func TestSilentConnectionsAreClosed(t *testing.T) {
	srv := newServer(t)
	client := srv.dial()
	srv.settle()
	closing := srv.connected()
	closing.write(1, wire.OpCloseSession, nil)
	srv.settle()
	expect(t, closing, "1:0")
	if !closing.writeClosed || closing.closed {
		t.Error("the sending side was not closed after the last reply of a session")
	}
	srv.now += 2 * time.Second
	srv.service.SweepTimeouts(time.Second)
	if client.closed || !closing.closed {
		t.Errorf("after 2 s: closed %v and %v, want only the connection whose session has ended", client.closed, closing.closed)
	}
	srv.now += 9 * time.Second
	srv.service.SweepTimeouts(time.Second)
	if !client.closed {
		t.Error("the connection of a client is open after 11 s of silence")
	}
	srv.settle()
	if n := srv.service.ConnectionCount(); n != 0 {
		t.Errorf("%d connections are left", n)
	}
}

// TestServerWithoutLeaderServesNoClients: it closes their connections. New clients wait a while for the next leader.
func TestServerWithoutLeaderServesNoClients(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	srv.service.SetMode(state.Closed, false)
	srv.settle()
	if !client.closed || srv.service.ConnectionCount() != 0 {
		t.Error("a connection is still open although the server serves no clients")
	}
	early := srv.dial()
	if answer := early.connect(wire.ConnectResponse{}); answer.SessionID != 0 || early.writeClosed {
		t.Errorf("before there can be a leader, a client got session %x, or was disconnected: %v", answer.SessionID, early.writeClosed)
	}
	srv.service.SetMode(state.ReadWrite, false)
	srv.settle()
	if len(early.out) == 0 {
		t.Error("a client that waits gets no session from the new leader")
	}

	srv.service.SetMode(state.Closed, false)
	waiting := srv.dial()
	waiting.connect(wire.ConnectResponse{})
	srv.now += leaderWaitMax
	late := srv.dial()
	late.connect(wire.ConnectResponse{})
	srv.service.SweepTimeouts(time.Second)
	srv.settle()
	if !late.writeClosed || !waiting.writeClosed || len(late.out)+len(waiting.out) > 0 {
		t.Error("without a new leader, clients are not disconnected")
	}
	srv.service.SetMode(state.ReadWrite, false)
	srv.connected()
}

// TestNewConnectionSurvivesLostLeader: the server does not know yet whether it will ask for the server's state.
func TestNewConnectionSurvivesLostLeader(t *testing.T) {
	srv := newServer(t)
	client := srv.dial()
	srv.settle()
	srv.service.SetMode(state.Closed, false)
	srv.settle()
	if client.closed || client.writeClosed {
		t.Error("the server closes a connection that has sent nothing")
	}
}

// TestServerStopsWhileClientConnects: the connection ends, although the server has no leader, and never will.
func TestServerStopsWhileClientConnects(t *testing.T) {
	srv := newServer(t)
	srv.service.SetMode(state.Closed, false)
	c := srv.dial().conn
	request := wire.EndFrame((&wire.ConnectRequest{TimeoutMs: 10_000}).Append(wire.BeginFrame(nil)), 0)
	c.Received(copy(c.ReceiveBuffer(), request), nil)
	srv.service.Close()
	next := c.Step().State
	for next == worker.Again {
		next = c.Step().State
	}
	if next == worker.Parked {
		t.Error("the connection waits for a leader")
	}
}

// TestEventsNeedPermission: a client gets no events for nodes that it may not read.
func TestEventsNeedPermission(t *testing.T) {
	srv := newServer(t)
	writer, watcher := srv.connected(), srv.connected()
	for i, path := range []string{"/open", "/closed"} {
		watcher.write(int32(i), wire.OpExists, (&wire.PathWatchRequest{Path: []byte(path), Watch: true}).Append(nil))
	}
	srv.settle()
	expect(t, watcher, "0:-101", "1:-101")
	closed := wire.CreateRequest{Path: []byte("/closed"), ACL: wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: "bob:x"}})}
	writer.write(1, wire.OpCreate, closed.Append(nil))
	srv.settle()
	expect(t, watcher)
	writer.write(2, wire.OpCreate, create("/open", 0))
	srv.settle()
	expect(t, watcher, "event")
}

// TestLocalSessionsSurvivePause: during a pause the server could not hear its clients, so the pause does not
// count.
func TestLocalSessionsSurvivePause(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.LocalSessions.Enabled = true })
	client := srv.connected()
	srv.now += time.Second
	srv.service.SweepTimeouts(time.Second)
	srv.now += time.Hour
	srv.service.SweepTimeouts(time.Second)
	if client.writeClosed {
		t.Fatal("a session expired because the server was paused for an hour")
	}
	for range 12 {
		srv.now += time.Second
		srv.service.SweepTimeouts(time.Second)
	}
	if !client.writeClosed {
		t.Error("a session with a timeout of 10 s exists after 12 s of silence")
	}
}
