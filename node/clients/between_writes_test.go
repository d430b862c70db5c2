package clients

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestShortReadsHoldBackNoWrite(t *testing.T) {
	for op, body := range map[wire.OpCode][]byte{
		wire.OpGetData:      get("/"),
		wire.OpExists:       get("/large"),
		wire.OpGetChildren:  get("/large"),
		wire.OpMultiRead:    wire.AppendMultiEnd(append(wire.AppendMultiOp(nil, wire.OpGetData), get("/")...)),
		wire.OpSync:         syncOf("/"),
		wire.OpLinearizable: append(wire.AppendInt(nil, int32(wire.OpGetData)), get("/")...),
	} {
		srv := newServer(t)
		client := srv.connected()
		client.call(wire.OpCreate, create("/large", 400_000))
		client.call(wire.OpGetData, get("/large"))
		var want []string
		for range 100 {
			client.write(1, wire.OpSetData, set("/"))
			client.write(2, op, body)
			want = append(want, "1:0", "2:0")
		}
		client.stepAll()
		if op.Class() == wire.ClassSync {
			require.Equal(t, 1, client.conn.queue.WritesInFlight(), "%v before its read index", op)
			srv.grantReadIndex()
		}
		require.Equal(t, 100, client.conn.queue.WritesInFlight(), op)
		srv.settle()
		expect(t, client, want...)
	}
}

func TestLongRepliesHoldBackTheNextWrite(t *testing.T) {
	for op, body := range map[wire.OpCode][]byte{
		wire.OpGetData:      get("/large"),
		wire.OpLinearizable: append(wire.AppendInt(nil, int32(wire.OpGetData)), get("/large")...),
	} {
		srv := newServer(t)
		client := srv.connected()
		client.call(wire.OpCreate, create("/large", 600_000))
		for range 500 {
			client.call(wire.OpGetData, get("/"))
		}
		client.write(1, wire.OpSetData, set("/"))
		client.write(2, op, body)
		client.write(3, op, body)
		client.write(4, wire.OpSetData, set("/"))
		client.stepAll()
		srv.grantReadIndex()
		require.Equal(t, 1, client.conn.queue.WritesInFlight(), op)
		srv.settle()
		expect(t, client, "1:0", "2:0", "3:0", "4:0")
	}
}

func TestListsThatGrowByTheClientsOwnWritesHoldBackTheNext(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	for i := range 30 {
		client.write(1, wire.OpCreate, create(fmt.Sprintf("/%0900d", i), 0))
	}
	for range 1000 {
		client.write(2, wire.OpGetChildren, get("/"))
	}
	client.write(3, wire.OpSetData, set("/"))
	client.stepAll()
	require.Equal(t, 30, client.conn.queue.WritesInFlight())
}

func TestValueThatGrowsByTheClientsOwnWriteHoldsBackTheNext(t *testing.T) {
	srv := newServer(t)
	client := srv.connected()
	client.write(1, wire.OpCreate, create("/a", 100_000))
	client.pipeline(200, "/a")
	client.write(2, wire.OpSetData, set("/"))
	client.stepAll()
	require.Equal(t, 202, client.conn.queue.Len())
	require.False(t, client.conn.window.Full())
	require.Equal(t, 1, client.conn.queue.WritesInFlight())
	srv.settle()
	require.Len(t, client.replies(), 202)
	require.Zero(t, client.conn.window.LargeWriteBytes())
}
