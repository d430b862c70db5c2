package clients

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/node/internal/usage"
	"github.com/zabkeeper/zabkeeper/wire"
)

const watchLimit = 100_000

func newWatchedServer(t *testing.T, log *bytes.Buffer) *server {
	return newServer(t, func(o *Options) {
		o.WatchesBytesMax = watchLimit
		o.Log = zerolog.New(log)
	})
}

// leakWatches watches ever new missing znodes until that is refused.
func (p *peer) leakWatches(prefix string) {
	p.srv.t.Helper()
	for i := range 2000 {
		if p.call(wire.OpExists, watchedPath(prefix, i)) == "-5" {
			return
		}
	}
	p.srv.t.Fatal("no watch was refused")
}

func watchedPath(prefix string, i int) []byte { return watching(fmt.Sprintf("%s%04d", prefix, i)) }

// reconnectWithWatches returns a client that has reconnected with this many watches of 140 bytes.
func (srv *server) reconnectWithWatches(prefix string, count int) *peer {
	srv.t.Helper()
	client := srv.connected()
	body := wire.AppendInt(wire.AppendInt(wire.AppendLong(nil, 0), 0), int32(count))
	for i := range count {
		body = wire.AppendString(body, fmt.Sprintf("%s%08d", prefix, i))
	}
	if code := client.call(wire.OpSetWatches, wire.AppendInt(body, 0)); code != "0" {
		srv.t.Fatalf("setWatches got %s", code)
	}
	return client
}

func TestLeakedWatchesStopOnlyTheirClient(t *testing.T) {
	var log bytes.Buffer
	srv := newWatchedServer(t, &log)
	leaker, other := srv.dialFrom("leaker:1"), srv.connected()
	leaker.connect(wire.ConnectResponse{})
	leaker.leakWatches("/leak")
	if used := srv.service.MemoryUsage()[usage.Watches].Bytes; used > watchLimit+watchBytesBorrowed {
		t.Fatalf("the watches take %d bytes", used)
	}
	for i := range 200 {
		if code := other.call(wire.OpExists, watchedPath("/other", i)); code != "-101" {
			t.Fatalf("watch %d of another client got %s", i, code)
		}
	}
	// The leaker's own locks and caches go on.
	for op, body := range map[wire.OpCode][]byte{wire.OpGetData: watching("/"), wire.OpGetChildren: watching("/"),
		wire.OpAddWatch: (&wire.PathModeRequest{Path: []byte("/p")}).Append(nil)} {
		if code := leaker.call(op, body); code != "0" {
			t.Errorf("the leaker's %s got %s", op, code)
		}
	}
	srv.service.SweepTimeouts(0)
	logs(t, &log, "memory for the watches", `"largest_client":"leaker:1"`)
	logs(t, &log, "a watch was refused", "leaker:1", "watches_bytes_max")

	again := srv.reconnectWithWatches("/a", 300)
	if !leaker.closed || other.closed || again.closed {
		t.Errorf("far beyond the limit, closed are: the leaker %t, the others %t and %t", leaker.closed, other.closed, again.closed)
	}
}

func TestARefusedWatcherReconnectsWhenMemoryIsFree(t *testing.T) {
	srv := newWatchedServer(t, new(bytes.Buffer))
	leaves, bystander, refused := srv.reconnectWithWatches("/a", 300), srv.reconnectWithWatches("/b", 10), srv.connected()
	refused.leakWatches("/r")
	srv.service.SweepTimeouts(0)
	if refused.writeClosed {
		t.Fatal("it was disconnected while the watches were full")
	}
	leaves.disconnected = true
	srv.settle()
	srv.service.SweepTimeouts(0)
	if !refused.writeClosed || bystander.writeClosed {
		t.Errorf("disconnected are: the refused client %t, another one %t", refused.writeClosed, bystander.writeClosed)
	}
}

func TestAClientMayReturnToTheWatchesThatItHad(t *testing.T) {
	const count = 300
	srv := newWatchedServer(t, new(bytes.Buffer))
	writer, cache := srv.connected(), srv.connected()
	for i := range count {
		writer.call(wire.OpCreate, create(fmt.Sprintf("/k%04d", i), 0))
		cache.call(wire.OpGetData, watchedPath("/k", i))
	}
	for i := range count {
		writer.call(wire.OpDelete, (&wire.PathVersionRequest{Path: fmt.Appendf(nil, "/k%04d", i), Version: -1}).Append(nil))
	}
	cache.replies()
	for i := range 5 { // none of them is as large as the cache was
		srv.reconnectWithWatches(fmt.Sprint("/", i), 145)
	}
	for i := range count {
		if code := cache.call(wire.OpExists, watchedPath("/k", i)); code != "-101" {
			t.Fatalf("watch %d got %s", i, code)
		}
	}
}

func TestAWatcherThatReconnectsCountsAsTheLargest(t *testing.T) {
	srv := newWatchedServer(t, new(bytes.Buffer))
	srv.reconnectWithWatches("/a", 800)
	small := srv.connected()
	for i := range 100 {
		if code := small.call(wire.OpExists, watchedPath("/s", i)); code != "-101" {
			t.Fatalf("watch %d of a small client got %s", i, code)
		}
	}
}

func TestLeakedWatchesOnExistingZnodesHaveABound(t *testing.T) {
	srv := newWatchedServer(t, new(bytes.Buffer))
	writer, leaker := srv.connected(), srv.connected()
	for i := 0; i < 200 && !leaker.closed; i++ {
		path := fmt.Sprint("/", i, strings.Repeat("x", 1000))
		writer.call(wire.OpCreate, create(path, 0))
		if code := leaker.call(wire.OpGetData, watching(path)); code != "0" && !leaker.closed {
			t.Fatalf("watch %d got %s", i, code)
		}
	}
	if !leaker.closed || writer.closed {
		t.Errorf("closed are: the leaker %t, another client %t", leaker.closed, writer.closed)
	}
}
