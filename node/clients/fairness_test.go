package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/flow"
	"github.com/zabkeeper/zabkeeper/wire"
)

// After a quiet time, too, a long reply is not encoded before its turn.
func TestEveryLongReplyNeedsATurn(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.CostlySteps = 1 })
	client := srv.connected()
	client.call(wire.OpCreate, create("/large", 100_000))
	for i := range 500 {
		client.call(wire.OpCreate, create(fmt.Sprintf("/large/%0100d", i), 0))
	}
	for op, body := range map[wire.OpCode][]byte{
		wire.OpGetData:     get("/large"),
		wire.OpGetChildren: get("/large"),
		wire.OpMultiRead:   wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpGetData), get("/large")...)),
	} {
		other := srv.service.unread.Replies().Claim(0, func() {})
		received := client.conn.Info().Received
		client.write(1, op, body)
		srv.settle()
		wantPause(t, client, flow.ReplyTurn)
		require.Zero(t, client.conn.out.Len())
		other.Release()
		srv.settle()
		expect(t, client, "1:0")
		require.Equal(t, received+1, client.conn.Info().Received, "the request counts once")
	}
	srv.wantNothingCounted()
}

func TestSmallerRepliesPassSlowReaders(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.UnreadBytesMax = 16 << 20 })
	healthy := srv.connected()
	healthy.call(wire.OpCreate, create("/medium", 100_000))
	var last *peer
	for i := range 30 {
		healthy.call(wire.OpCreate, create(fmt.Sprint("/", i), 900_000))
		last = srv.slowReader(fmt.Sprint("/", i))
	}
	wantPause(t, last, flow.ReplyTurn)
	healthy.write(1, wire.OpGetData, get("/medium"))
	healthy.write(2, wire.OpSetData, set("/"))
	healthy.write(3, wire.OpMultiRead, wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpGetData), get("/medium")...)))
	srv.settle()
	expect(t, healthy, "1:0", "2:0", "3:0")
	require.Zero(t, srv.service.Counters.SlowClosed.Load())
}

// A slowed client must not pay again when its read begins again in its turn, or it would lose that turn each time.
func TestSlowedClientGetsALongReply(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.call(wire.OpCreate, create("/large", 100_000))
	slowAll(t, srv, 1, anyone)
	client.write(1, wire.OpGetData, get("/large"))
	srv.settle()
	expect(t, client, "1:0")
}

func TestWatcherThatStaysBehindIsAnswered(t *testing.T) {
	srv := newServer(t)
	writer, watcher := srv.connected(), srv.connected()
	path := "/" + strings.Repeat("x", 1000)
	writer.call(wire.OpCreate, create(path, 0))
	writer.call(wire.OpCreate, create("/large", 300_000))
	watcher.call(wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte(path)}).Append(nil))
	watcher.sendSpace = 0
	for range 1000 {
		writer.call(wire.OpSetData, set(path))
	}
	watcher.write(1, wire.OpGetData, get("/large")) // it fills the output for replies
	watcher.write(2, wire.OpSetData, set("/"))
	for range 400 {
		for range 10 {
			writer.call(wire.OpSetData, set(path))
		}
		watcher.allowOutput(10_000)
		srv.now += 10 * time.Millisecond
	}
	require.Greater(t, watcher.conn.out.Len(), DefaultStepBytes, "the watcher must still be behind")
	require.Subset(t, watcher.replies(), []string{"1:0", "2:0"})
}

func TestRenewalFarBeyondTheLimitAddsNothing(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.WatchesBytesMax = 4 << 20 })
	client := srv.connected()
	var paths []string
	for i := range 100_000 {
		paths = append(paths, fmt.Sprint("/missing-", i))
	}
	client.write(1, wire.OpSetWatches, (&wire.SetWatches{Exist: wire.NewStrings(paths...)}).Append(nil))
	client.stepAll()
	require.True(t, client.writeClosed)
	require.Zero(t, srv.service.state.Current().Watches.Count())
}
