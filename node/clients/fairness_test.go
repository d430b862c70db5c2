package clients

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/wire"
)

// After a quiet time, too, a long reply is not encoded before its permit.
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
		other := srv.service.unread.Budget().Claim(0, func() {})
		received := client.conn.Info().Received
		client.write(1, op, body)
		srv.settle()
		wantPause(t, client, flowcontrol.ReplyPermit)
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
	wantPause(t, last, flowcontrol.ReplyPermit)
	healthy.write(1, wire.OpGetData, get("/medium"))
	healthy.write(2, wire.OpSetData, set("/"))
	healthy.write(3, wire.OpMultiRead, wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpGetData), get("/medium")...)))
	srv.settle()
	expect(t, healthy, "1:0", "2:0", "3:0")
	require.Zero(t, srv.service.Counters.SlowClosed.Load())
}

// A slowed client must not pay again when its read begins again in its permit, or it would lose that turn each time.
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

// besideSlowReaders returns a healthy client of a server whose memory for replies is held by slow readers of znodes of this size.
func besideSlowReaders(t *testing.T, size int) (*server, *peer) {
	srv := newServer(t, func(o *Options) { o.UnreadBytesMax = 32 << 20 })
	healthy := srv.connected()
	for i := 0; ; i++ {
		path := fmt.Sprint("/", i)
		healthy.call(wire.OpCreate, create(path, size))
		if srv.slowReader(path).conn.PauseReason() == flowcontrol.ReplyPermit {
			return srv, healthy
		}
	}
}

func TestClientThatCatchesUpPassesSlowReaders(t *testing.T) {
	srv, c := besideSlowReaders(t, 900_000)
	c.call(wire.OpCreate, create("/short", 1000))
	c.undelivered = 1 << 20
	for i := range 10 {
		c.write(int32(i+1), wire.OpGetData, get("/short"))
	}
	srv.settle()
	require.Equal(t, flowcontrol.ReplyPermit, c.conn.PauseReason())

	c.undelivered = 0
	srv.service.SweepTimeouts(time.Second)
	srv.settle()
	require.Len(t, c.replies(), 10)
}

func TestSentRepliesDoNotCountAgainstTheNext(t *testing.T) {
	srv, c := besideSlowReaders(t, 220_000)
	for i := range 3 {
		c.call(wire.OpCreate, create(fmt.Sprint("/medium", i), 100_000))
	}
	for i := range 3 {
		c.write(int32(i+1), wire.OpGetData, get(fmt.Sprint("/medium", i)))
	}
	srv.settle()
	require.Len(t, c.replies(), 3)
}

func TestStalledWatcherIsNotClosedForTheRepliesOfOthers(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.UnreadBytesMax = 32 << 20 })
	writer, watcher := srv.connected(), srv.connected()
	path := "/" + strings.Repeat("x", 1000)
	writer.call(wire.OpCreate, create(path, 0))
	watcher.call(wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte(path)}).Append(nil))
	watcher.sendSpace = 0
	for range 200 {
		writer.call(wire.OpSetData, set(path))
	}
	var slow []*peer
	for i := range 30 {
		writer.call(wire.OpCreate, create(fmt.Sprint("/", i), 900_000))
		slow = append(slow, srv.slowReader(fmt.Sprint("/", i)))
	}
	for range 7 {
		srv.now += time.Second
		for _, s := range slow {
			s.undelivered++
		}
		srv.service.closeStalledReaders(srv.now)
	}
	require.True(t, srv.service.unread.Budget().Exhausted())
	require.False(t, watcher.closed)
}
