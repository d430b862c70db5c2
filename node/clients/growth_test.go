package clients

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/wire"
)

func watching(path string) []byte {
	return (&wire.PathWatchRequest{Path: []byte(path), Watch: true}).Append(nil)
}

// call sends a request and returns the error of its reply.
func (p *peer) call(op wire.OpCode, body []byte) string {
	p.write(1, op, body)
	p.srv.settle()
	return strings.TrimPrefix(strings.Join(p.replies(), " "), "1:")
}

// logs fails unless one line of the log has all these words.
func logs(t *testing.T, log *bytes.Buffer, words ...string) {
	t.Helper()
	for line := range strings.Lines(log.String()) {
		if !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(line, w) }) {
			return
		}
	}
	t.Errorf("no line has %q:\n%s", words, log)
}

func TestLeakedSessionsStopOnlyTheirAddress(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.SessionsBytesMax, o.Log = 100*ConnectionBytes, zerolog.New(&log) })
	connect := func(address string, req wire.ConnectRequest) wire.ConnectResponse {
		client := &peer{srv: srv, sendSpace: 1 << 30, awake: true}
		client.conn = srv.service.Open(client, auth.Connection{Address: address}, address+":1")
		srv.clients = append(srv.clients, client)
		req.TimeoutMs = 10_000
		client.in = wire.EndFrame(req.Append(wire.BeginFrame(nil)), 0)
		srv.settle()
		answer := client.readConnectResponse()
		if answer.SessionID == 0 {
			client.disconnected = true
			srv.settle()
		}
		return answer
	}
	first, leaked := connect("10.0.0.1", wire.ConnectRequest{}), 1
	for leaked < 200 && connect("10.0.0.1", wire.ConnectRequest{}).SessionID != 0 {
		leaked++
	}
	if leaked < 90 || leaked > 100 {
		t.Fatalf("%d sessions were opened, want nearly 100", leaked)
	}
	if connect("10.0.0.1", wire.ConnectRequest{SessionID: first.SessionID, Password: first.Password[:]}).SessionID != first.SessionID {
		t.Error("a session could not continue")
	}
	others := 0
	for others < 200 && connect(fmt.Sprint("10.0.1.", others), wire.ConnectRequest{}).SessionID != 0 {
		others++
	}
	if others < 10 || others > 13 {
		t.Errorf("other addresses got %d sessions, want about 12", others)
	}
	if connect("10.0.0.1", wire.ConnectRequest{Operator: true}).SessionID == 0 {
		t.Error("an operator got no session")
	}
	srv.service.SweepTimeouts(0)
	logs(t, &log, "memory for the sessions", `"largest_client":"10.0.0.1"`)
	logs(t, &log, "a new session was refused", "10.0.0.1:1")
}

func TestWarningsNameSubtreeClientAndQuota(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.TreeBytesMax, o.Log = 100_000, zerolog.New(&log) })
	client := srv.connected()
	limits := wire.CreateRequest{Path: []byte("/zookeeper/quota/app/zookeeper_limits"), Data: []byte("count=5,bytes=-1"),
		ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}
	for _, body := range [][]byte{create("/app", 0), create("/app/jobs", 0), create("/zookeeper/quota/app", 0), limits.Append(nil)} {
		client.call(wire.OpCreate, body)
	}
	if srv.service.SweepTimeouts(0); log.Len() > 0 && strings.Contains(log.String(), "warn") {
		t.Fatalf("a small tree causes a warning: %s", &log)
	}
	for i := range 8 {
		client.call(wire.OpCreate, create(fmt.Sprint("/app/jobs/", i), 10_000))
	}
	srv.service.SweepTimeouts(0)
	srv.service.SweepTimeouts(0)
	logs(t, &log, "memory for the tree", `"largest_subtree":"/app/jobs"`, `"largest_client":"10.0.0.1:5"`)
	logs(t, &log, "exceeds a quota", "/app", "10.0.0.1:5")
	if n := strings.Count(log.String(), `"warn"`); n != 2 {
		t.Errorf("%d warnings, want each once:\n%s", n, &log)
	}
}

// TestBatchedEvents: clients get all events of a large transaction before any later state, whether or not they read, and the
// server keeps them once.
func TestBatchedEvents(t *testing.T) {
	const nodes = 3000
	srv := newServer(t)
	writer := srv.connected()
	var watchers []*peer
	for range 20 {
		client := srv.connected()
		client.call(wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte("/"), Mode: int32(wire.WatchRecursive)}).Append(nil))
		client.sendSpace = 0
		watchers = append(watchers, client)
	}
	few := srv.connected()
	few.call(wire.OpExists, watching(fmt.Sprint("/", nodes-1)))
	var multi []byte
	for i := range nodes {
		multi = append(wire.AppendMultiOp(multi, wire.OpCreate), create(fmt.Sprint("/", i), 0)...)
	}
	writer.call(wire.OpMulti, wire.AppendMultiEnd(multi))
	if unread := srv.service.unread.Bytes(); unread == 0 || unread > 3*nodes*100 {
		t.Errorf("%d bytes count as unread", unread)
	}
	if got := few.replies(); !slices.Equal(got, []string{"event"}) {
		t.Errorf("the client with one watch got %q", got)
	}
	for _, client := range watchers {
		client.write(1, wire.OpGetData, get("/0"))
	}
	srv.settle()
	writer.call(wire.OpSetData, set("/0"))
	watchers[0].disconnected = true
	watchers[1].conn.closeGracefully()
	for _, client := range watchers[1:] {
		client.allowOutput(1 << 30)
	}
	srv.settle()
	for i, client := range watchers[1:] {
		got := client.replies()
		if reply := slices.Index(got, "1:0"); len(got) != nodes+2 || reply < nodes {
			t.Errorf("watcher %d got %d frames, and its reply after %d of them", i+1, len(got), reply)
		}
	}
	if unread := srv.service.unread.Bytes(); unread != 0 || !watchers[1].writeClosed {
		t.Errorf("%d bytes still count as unread; the connection that was to close has ended: %t", unread, watchers[1].writeClosed)
	}
}
