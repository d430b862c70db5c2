package clients

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/wire"
)

// TestRefusalsAreLogged: the log says why clients are refused, once a minute for each reason.
func TestRefusalsAreLogged(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.Log, o.ClientsPerHost = zerolog.New(&log).Level(zerolog.WarnLevel), 4 })
	tooLong := func() {
		client := srv.connected()
		client.in = append(client.in, 0x7f, 0, 0, 0)
		srv.settle()
		if !client.writeClosed && !client.closed {
			t.Error("a client with a request of 2 GB stays connected")
		}
		client.disconnected = true
		srv.settle()
	}
	logged := func(words ...string) {
		t.Helper()
		srv.service.SweepTimeouts(time.Second)
		lines := strings.Split(strings.TrimSpace(log.String()), "\n")
		log.Reset()
		if len(lines) != 1 {
			t.Errorf("%d lines, want one: %q", len(lines), lines)
		}
		for _, word := range words {
			if !strings.Contains(lines[0], word) {
				t.Errorf("%q does not contain %q", lines[0], word)
			}
		}
	}
	tooLong()
	tooLong()
	logged("10.0.0.1:5", "2130706432", "1048575", "frame_bytes_max", "long_requests_refused")
	srv.now += clientlog.Interval
	tooLong()
	logged("frame_bytes_max")
	if n := srv.service.Counters.TooLong.Load(); n != 3 {
		t.Errorf("%d requests were counted as too long, want 3", n)
	}
	for range 4 {
		srv.dial()
	}
	if srv.service.Open(&peer{srv: srv}, *srv.clients[0].conn.client.Connection(), "10.0.0.1:6") != nil {
		t.Error("a fifth client of an address was accepted")
	}
	logged("10.0.0.1:6", "max_client_connections", "connection_rejected")
	srv.service.HandshakeFailed("10.0.0.1:7", errors.New("no certificate"), false)
	logged("10.0.0.1:7", "no certificate", "unsuccessful_handshake")
}

// TestRefusedWritesAreExplained: ZooKeeper's clients get an error code that they know, and the log has the reason.
func TestRefusedWritesAreExplained(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.Log, o.FrameBytesMax = zerolog.New(&log).Level(zerolog.WarnLevel), 16<<20 })
	client := srv.connected()
	long := strings.Repeat("x", 400_000) // so that few znodes reach the limit
	ephemeral := func(n int) []byte {
		return (&wire.CreateRequest{Path: fmt.Appendf(nil, "/%d%s", n, long), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: wire.FlagEphemeral}).Append(nil)
	}
	refused := func(op wire.OpCode, body []byte, want wire.ErrorCode) {
		t.Helper()
		client.write(9, op, body)
		srv.settle()
		if got, want := client.replies(), fmt.Sprintf("9:%d", want); len(got) != 1 || got[0] != want {
			t.Errorf("got %v, want %s", got, want)
		}
	}
	explained := func(words ...string) {
		t.Helper()
		srv.service.SweepTimeouts(time.Second)
		for _, word := range words {
			if !strings.Contains(log.String(), word) {
				t.Errorf("%q does not contain %q", log.String(), word)
			}
		}
		log.Reset()
	}
	created := 0
	for answer := "0:0"; answer == "0:0"; created++ {
		client.write(0, wire.OpCreate, ephemeral(created))
		srv.settle()
		answer = client.replies()[0]
	}
	explained("10.0.0.1:5", fmt.Sprintf(`"limit":%d`, created-1), "ephemerals_refused")
	refused(wire.OpCreate, ephemeral(created), wire.ErrMarshalling)
	var multi []byte
	for n := range 30 {
		multi = append(wire.AppendMultiOp(multi, wire.OpCreate), create(fmt.Sprintf("/p%d%s", n, long), 0)...)
	}
	refused(wire.OpMulti, wire.AppendMultiEnd(multi), wire.OK) // the results have the error
	explained("10.0.0.1:5", `"limit":250000`, "large_writes_refused")
	refused(wire.OpSetReplyLimit, (&wire.ReplyLimit{Bytes: 1 << 20}).Append(nil), wire.OK)
	refused(wire.OpCreate, ephemeral(created), wire.ErrLimitExceeded)
	if c := &srv.service.Counters; c.TooManyOwned.Load() != 3 || c.TooCostly.Load() != 1 {
		t.Errorf("counted %d ephemerals and %d transactions, want 3 and 1", c.TooManyOwned.Load(), c.TooCostly.Load())
	}
}

// TestNamespaces: reads and writes are counted by the first component of their paths.
func TestNamespaces(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 10))
	client.write(2, wire.OpCreate, create("/a/b", 20))
	client.write(3, wire.OpCreate, create("/c", 0))
	srv.settle()
	for _, path := range []string{"/a", "/a/b", "/c", "/missing", "/"} {
		client.write(4, wire.OpGetData, get(path))
	}
	srv.settle()
	const stat = 4 + 68 // before and after the data
	want := []counters.Namespace{
		{Name: "a", Read: latency.NumberSum{Count: 2, Total: 2 + 10 + 4 + 20 + 2*stat, Least: 2 + 10 + stat, Most: 4 + 20 + stat},
			Written: latency.NumberSum{Count: 2, Total: 2 + 10 + 4 + 20, Least: 12, Most: 24}},
		{Name: "c", Read: latency.NumberSum{Count: 1, Total: 2 + stat, Least: 2 + stat, Most: 2 + stat},
			Written: latency.NumberSum{Count: 1, Total: 2, Least: 2, Most: 2}}}
	srv.service.FlushConnCounters()
	if got := srv.service.Counters.Namespaces.List(); !slices.Equal(got, want) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
