package clients

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

func TestLongMessagesNameTheirZnodes(t *testing.T) {
	var log bytes.Buffer
	server := newServer(t, func(o *Options) { o.Log = zerolog.New(&log).Level(zerolog.WarnLevel) })
	client := server.connected()
	client.write(1, wire.OpCreate, create("/list", 0))
	for i := range 20 {
		client.write(1, wire.OpCreate, create(fmt.Sprintf("/list/%060000d", i), 0))
	}
	client.write(2, wire.OpGetChildren, get("/list"))
	closed := wire.CreateRequest{Path: []byte("/closed"), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermCreate))}
	client.write(3, wire.OpCreate, closed.Append(nil))
	client.write(4, wire.OpCreate, create("/closed/near", 900_000))
	server.settle()
	client.write(5, wire.OpCreate, create("/list/above", 1_300_000))
	server.settle()
	server.service.SweepTimeouts(time.Second)
	for _, path := range []string{"/list", "/closed/near", "/list/above"} {
		if !strings.Contains(log.String(), `"path":"`+path+`"`) {
			t.Errorf("the log does not name %s: %s", path, log.String())
		}
	}
	var got []string
	for _, m := range server.service.LongMessages(time.Minute) {
		got = append(got, m.Kind+" "+server.dial().conn.RedactedPathOf(&m))
	}
	if want := []string{"reply /list", "request /closed/…", "request /list/above"}; !slices.Equal(got, want) {
		t.Errorf("a client without a login learns %q, want %q", got, want)
	}
	server.now += 2 * time.Minute
	if left := server.service.LongMessages(time.Minute); len(left) > 0 {
		t.Errorf("old messages are still reported: %v", left)
	}
}

func TestLongSetWatches(t *testing.T) {
	server := newServer(t)
	for size, want := range map[int][]string{2 << 20: {"1:0"}, setWatchesBytesMax: nil} {
		body := wire.AppendInt(wire.AppendLong(nil, 0), 0) // no watches on data
		body = wire.AppendInt(body, int32(size/1000))
		for i := range size / 1000 {
			body = wire.AppendString(body, fmt.Sprintf("/%0999d", i))
		}
		client := server.connected()
		client.write(1, wire.OpSetWatches, wire.AppendInt(body, 0))
		rest := client.in[wire.FrameHeaderBytes:]
		client.in = client.in[:wire.FrameHeaderBytes] // the C client sends the length first
		server.settle()
		client.in = rest
		server.settle()
		if got := client.replies(); !slices.Equal(got, want) || client.writeClosed != (want == nil) {
			t.Errorf("%d bytes: got %q, closed %v", size, got, client.writeClosed)
		}
	}
}

// TestLongMultiRead: the client loses its connection, and gets no later reply either, unless the limit was raised.
func TestLongMultiRead(t *testing.T) {
	read := wire.AppendMultiEnd(bytes.Repeat(append(wire.AppendMultiOp(nil, wire.OpGetData), get("/a")...), 40))
	for limit, want := range map[int][]string{0: {"1:0"}, 2 * tree.ReadBytesMax: {"1:0", "2:0", "3:0"}} {
		server := newServer(t, func(o *Options) { o.ReadBytesMax = limit })
		client := server.connected()
		client.write(1, wire.OpCreate, create("/a", 500_000))
		client.write(2, wire.OpMultiRead, read)
		client.write(3, wire.OpCreate, create("/b", 0))
		server.settle()
		if got := client.replies(); !slices.Equal(got, want) || client.writeClosed != (limit == 0) {
			t.Errorf("limit %d: got %q, closed %v", limit, got, client.writeClosed)
		}
	}
}
