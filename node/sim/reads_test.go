package sim

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

// timedSyncer is a user who asks for one sync after the other, and notes how many microseconds each takes.
type timedSyncer struct {
	c    *client
	took []int64
}

func (*timedSyncer) begin() {}

func (s *timedSyncer) next() {
	if len(s.c.calls) == 0 {
		s.c.send(&call{kind: "sync", answer: s.answered}, wire.OpSync, (&wire.PathRequest{Path: []byte("/")}).Append(nil))
	}
}

func (s *timedSyncer) answered(q *call, h wire.ReplyHeader, r *wire.Reader) {
	s.c.expect()(q, h, r)
	s.took = append(s.took, s.c.w.sched.now-q.at)
}

// With three voters, a sync takes one round trip at every server (rule a-request-confirms). The time is simulated.
func TestSyncTakesOneRoundTrip(t *testing.T) {
	const roundTripUs = 200_000 // far more than the delays within a server
	w := apart(t, 1, roundTripUs)
	w.resting = true // a sync would also wait for the writes of others
	w.run(1_000_000)
	for _, s := range w.servers {
		c := w.connects(len(w.clients)+len(w.others), clientAddress)
		user := &timedSyncer{c: c}
		c.user = user
		c.home = s
		w.others = append(w.others, c)
		w.await(t, "ten syncs are answered", func() bool { return len(user.took) >= 10 })
		for _, took := range user.took {
			if roundTrips := float64(took) / roundTripUs; roundTrips < 1 || roundTrips > 1.2 {
				t.Errorf("a sync at server %d takes %.2f round trips, want 1 to 1.2; server %d leads", s.id, roundTrips, w.leader().id)
			}
		}
	}
}
