package sim

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

// clientOf adds a client that connects only to s.
func (w *World) clientOf(s *server) *client {
	c := w.newConnectingClient(len(w.clients)+len(w.others), clientAddress)
	c.home = s
	c.timeoutMs = 18_000
	w.others = append(w.others, c)
	return c
}

// timedSyncer is a user who asks for one sync after the other, and notes how many microseconds each takes.
type timedSyncer struct {
	c    *client
	took []int64
}

func (*timedSyncer) begin() {}

func (s *timedSyncer) next() {
	if len(s.c.calls) == 0 {
		s.c.send(&call{kind: "sync", onReply: s.answered}, wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append(nil))
	}
}

func (s *timedSyncer) answered(q *call, h wire.ReplyHeader, r *wire.Reader) {
	s.c.expectOKOr()(q, h, r)
	s.took = append(s.took, s.c.w.sched.now-q.sentAt)
}

// With three voters, a sync takes one round trip at every server (rule a-request-confirms). The time is simulated.
func TestSyncTakesOneRoundTrip(t *testing.T) {
	const roundTripUs = 200_000 // far more than the delays within a server
	w := distantCluster(t, 1, roundTripUs)
	w.clientsIdle = true // a sync would also wait for the writes of others
	w.run(1_000_000)
	for _, s := range w.servers {
		c := w.clientOf(s)
		user := &timedSyncer{c: c}
		c.user = user
		w.await(t, "ten syncs are answered", func() bool { return len(user.took) >= 10 })
		for _, took := range user.took {
			if roundTrips := float64(took) / roundTripUs; roundTrips < 1 || roundTrips > 1.2 {
				t.Errorf("a sync at server %d takes %.2f round trips, want 1 to 1.2; server %d leads", s.id, roundTrips, w.leader().id)
			}
		}
	}
}

// syncingReader is a user who reads after a sync, again and again. Each read must see every write that was answered before.
type syncingReader struct{ c *client }

func (syncingReader) begin() {}

func (r syncingReader) next() {
	if len(r.c.calls) == 0 {
		r.c.syncAndRead()
	}
}

// startReaderAndWriter adds a syncingReader and a probe at these servers, and makes all other clients idle.
func (w *World) startReaderAndWriter(t *testing.T, readsAt, writesAt *server) (reader *client, writer *probeWriter) {
	t.Helper()
	w.clientsIdle = true
	reader = w.clientOf(readsAt)
	reader.user = syncingReader{reader}
	writer = w.startProbe([]*server{writesAt})
	w.awaitReplies(t, []*client{reader, writer.c})
	return reader, writer
}

// followers returns all servers but the leader.
func (w *World) followers() []*server {
	leader := w.leader()
	return slices.DeleteFunc(slices.Clone(w.servers), func(s *server) bool { return s == leader })
}

// A distant follower answers writes that the leader has not committed yet. A near one with a slow disk asks for read
// indexes before the leader hears of that.
func TestSyncSeesWhatAnotherPairHasCommitted(t *testing.T) {
	w := busyCluster(t, 1, 3, 18_000)
	leader := w.leader()
	far := w.followers()[0]
	near := w.followers()[1]
	w.conditions.oneWayUs = map[direction]int64{{leader.id, far.id}: 100_000, {far.id, leader.id}: 100_000}
	w.conditions.fsyncUs = make([]int64, len(w.servers))
	w.conditions.fsyncUs[near.id-1] = 600_000
	reader, _ := w.startReaderAndWriter(t, near, far)
	w.awaitReplies(t, []*client{reader})
}

// Two of five servers are cut off, and the others have a new leader before any timeout tells the old one.
func TestSyncWaitsInAMinority(t *testing.T) {
	w := busyCluster(t, 1, 5, 18_000)
	old := w.leader()
	left := w.followers()[0]
	majority := w.followers()[1:]
	next := majority[0]
	w.network.dead[electionPort] = true // or heartbeats would send the majority back to the old leader
	reader, writer := w.startReaderAndWriter(t, left, next)
	for _, s := range majority {
		for _, lost := range []*server{old, left} {
			w.network.cut[leaderPort][direction{s.id, lost.id}] = true
			w.network.cut[leaderPort][direction{lost.id, s.id}] = true
		}
		s.runInLoop(func(r *replica.Replica) { r.Core().Leave("the test says so") })
		s.forceElectionResult(s == next, next.id)
	}
	w.await(t, "a new leader", next.core().CanPropose)
	before := writer.writes
	w.await(t, "it answers a write", func() bool { return writer.writes > before })
	if !old.core().CanPropose() || !left.serving() {
		t.Fatal("the minority has already noticed")
	}
	w.await(t, "the old leader steps down", func() bool { return !old.core().IsLeader() })
	w.network.dead[electionPort] = false
	w.endFaults()
	w.awaitReplies(t, []*client{reader})
}
