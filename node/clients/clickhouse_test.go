package clients

import (
	"bytes"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ClickHouse reads a whole queue with one request. Nothing else may be longer than frame_bytes_max.
func TestLongMultiReadOfClickHouse(t *testing.T) {
	var log bytes.Buffer
	srv := newServer(t, func(o *Options) { o.Log = zerolog.New(&log).Level(zerolog.WarnLevel) })
	read := wire.AppendMultiEnd(bytes.Repeat(append(wire.AppendMultiOp(nil, wire.OpExists), get("/no")...), 100_000))
	for _, row := range []struct {
		flags bool
		op    wire.OpCode
		body  []byte
		want  []string
	}{
		{true, wire.OpMultiRead, read, []string{"2:0"}},
		{true, wire.OpCreate, create("/a", 2<<20), nil},
		{false, wire.OpMultiRead, read, nil},
	} {
		client := srv.connected()
		if row.flags {
			client.write(1, wire.OpGetData, get(wire.PathKeeperFlags))
			srv.settle()
			client.replies()
		}
		client.write(2, row.op, row.body)
		srv.settle()
		if got := client.replies(); !reflect.DeepEqual(got, row.want) || client.writeClosed != (row.want == nil) {
			t.Errorf("%v, flags read %v: got %q, closed %v", row.op, row.flags, got, client.writeClosed)
		}
	}
	srv.service.SweepTimeouts(time.Second)
	if !strings.Contains(log.String(), `"limit":1048575`) {
		t.Errorf("the limit is not logged: %s", log.String())
	}
}

// TestLongMultiReadsAreLimited: clients that send long requests cannot take all memory, also if no request counts as large.
func TestLongMultiReadsAreLimited(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.Throttle.LargeBytesMax = 2 << 20 })
	read := wire.AppendMultiEnd(bytes.Repeat(append(wire.AppendMultiOp(nil, wire.OpExists), get("/no")...), 100_000))
	var peers []*peer
	for range 2 {
		client := srv.connected()
		client.write(1, wire.OpGetData, get(wire.PathKeeperFlags))
		srv.settle()
		client.replies()
		client.write(2, wire.OpMultiRead, read)
		client.in = client.in[:len(client.in)-1]
		srv.settle()
		peers = append(peers, client)
	}
	if peers[0].writeClosed || !peers[1].writeClosed || srv.service.Counters.LargeRejected.Load() != 1 {
		t.Errorf("disconnected: %v, %v; want the second client, because the requests have %d bytes each", peers[0].writeClosed, peers[1].writeClosed, len(read))
	}
}

// TestRefusalsKeepTheSessionOfClickHouse, which it ends at the code -5 in a header, and with its connection.
func TestRefusalsKeepTheSessionOfClickHouse(t *testing.T) {
	srv := newServer(t, func(o *Options) { o.ReplyBytesMax = 100_000 })
	client := srv.connected()
	client.call(wire.OpGetData, get(wire.PathKeeperFlags))
	client.call(wire.OpCreate, create("/large", 1_000_000))
	client.replies()

	const createIfNotExists = 502
	client.write(1, wire.OpMulti, wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, createIfNotExists), create("/a", 0)...)))
	client.write(2, wire.OpGetData, get("/large"))
	client.write(3, wire.OpMultiRead, wire.AppendMultiEnd(bytes.Repeat(append(wire.AppendMultiOp(nil, wire.OpGetData), get("/large")...), 60)))
	srv.settle()
	require.Equal(t, []string{"1:-6", "2:-8", "3:-8"}, client.replies())

	for _, why := range []tree.Refusal{tree.RefusedGrowth, tree.RefusedShare, tree.RefusedReserve, tree.RefusedWrap, tree.RefusedTooLong} {
		client.write(4, wire.OpCreate, create("/a", 0))
		client.stepAll()
		srv.refuseFirst(why)
		srv.settle()
		require.Equal(t, []string{"4:-8"}, client.replies(), "refusal %d", why)
	}
	client.call(wire.OpSetData, set("/large")) // other clients would have to reconnect now
	srv.service.SweepTimeouts(0)
	require.False(t, client.writeClosed)
}
