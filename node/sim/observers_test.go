package sim

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

// TestSyncAtAnObserverWaitsForItsRecords freezes an observer while the voters commit many times what the leader may have in flight
// to it. The leader's answer to the sync therefore arrives long before the last record.
func TestSyncAtAnObserverWaitsForItsRecords(t *testing.T) {
	w := newWorld(1, Options{})
	p := &w.params
	p.servers, p.observes, p.spares, p.clients, p.migrates, p.editsTables = 4, true, 0, 0, false, false
	p.snapshotEvery, p.counterLimit, p.thinkUs, p.burst, p.pipeline, p.readUs = 1<<20, 1<<31, 1_000, 1, 50, 0
	p.slowKind, p.disconnectEvery, p.longLogBytes, p.oneWayUs = "", 1<<30, 0, 1_500
	w.build()
	require.True(t, w.repairUntilServing(w.servers, w.randomStream(8)))
	observer := w.servers[3]
	require.False(t, observer.core().Voter())

	writer := &leaker{c: w.newConnectingClient(0, clientAddress), inFlight: 20, valueBytes: 1000, exists: map[int]bool{}}
	writer.c.user, writer.c.home, writer.c.timeoutMs = writer, w.leader(), 18_000
	reader := w.newConnectingClient(1, clientAddress)
	reader.user, reader.home, reader.timeoutMs = idleWorkload{}, observer, 18_000
	w.others = append(w.others, writer.c, reader)
	w.await(t, "both clients have sessions", func() bool { return writer.c.hasSession && reader.hasSession })

	w.faulty = true
	observer.pause(w.sched.now + 500_000)
	writer.op = wire.OpCreate
	w.await(t, "the voters commit five windows", func() bool { return writer.written*writer.valueBytes >= 5*p.windowBytes })
	writer.op = 0
	path := leakPath(writer.written)
	_, arrived := observer.state.Current().Tree.EphemeralOwner(path)
	require.False(t, arrived, "the observer does not lag")

	var codes []wire.ErrorCode
	note := func(_ *call, h wire.ReplyHeader, _ *wire.Reader) { codes = append(codes, h.Err) }
	reader.send(&call{kind: "sync", onReply: note}, wire.OpSync, (&wire.PathRequest{Path: []byte(path)}).Append(nil))
	reader.send(&call{kind: "exists", onReply: note}, wire.OpExists, (&wire.PathWatchRequest{Path: []byte(path)}).Append(nil))
	w.await(t, "the replies", func() bool { return len(codes) == 2 })
	require.Equal(t, []wire.ErrorCode{wire.OK, wire.OK}, codes)
}

func TestADefaultSeedStartsWithAnObserver(t *testing.T) {
	found := false
	for seed := range uint64(defaultSeeds) {
		found = found || newWorld(seed+1, Options{Mode: Safety}).shouldStartWithObserver()
	}
	require.True(t, found)
}
