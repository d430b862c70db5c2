package sim

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// timedWriter is a user who makes one write at a time, and notes how long it takes at its server.
type timedWriter struct {
	c    *client
	took map[zxid.ServerID][]int64
}

func (*timedWriter) begin() {}

func (u *timedWriter) next() {
	c := u.c
	if len(c.calls) > 0 {
		return
	}
	at := c.conn.s.id
	c.createWith("/timed", nil, wire.FlagPersistent, &call{kind: "timed write", onReply: func(q *call, _ wire.ReplyHeader, _ *wire.Reader) {
		u.took[at] = append(u.took[at], c.w.sched.now-q.sentAt)
	}})
}

func TestWriteTakesOneRoundTripAtEveryServer(t *testing.T) {
	const roundTrip = 80_000
	w := distantCluster(t, 4, roundTrip)
	w.params.readUs = 0
	took := map[zxid.ServerID][]int64{}
	for n := range 20 {
		c := w.newConnectingClient(100+n, clientAddress)
		c.user = &timedWriter{c, took}
	}
	w.run(5_000_000)
	report(t, Result{Err: w.err, Trace: w.lines})
	for _, s := range w.servers {
		times := slices.Sorted(slices.Values(took[s.id]))
		if len(times) == 0 {
			t.Fatalf("server %d has answered no write", s.id)
		}
		if median := times[len(times)/2]; median > roundTrip*12/10 {
			t.Errorf("a write at server %d takes %d µs, and a round trip %d", s.id, median, roundTrip)
		}
	}
}
