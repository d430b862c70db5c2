package zab

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The leader answers every round of reads, its own and its followers', and the number that
// it remembers is bounded.
func TestEveryRoundOfReadsIsAnswered(t *testing.T) {
	s := servingLeader(t)
	observer := s.addGuest(4) // unlike those of server 2, its rounds wait for pongs
	const rounds = 100 * readsMax
	granted, requested := map[LinkID]uint64{}, uint64(0)
	var pings []Message // on their way to server 2, and their pongs back
	collectReady := func() {
		rd := s.Ready()
		for _, g := range rd.Grants {
			granted[0] = g.Round
		}
		for _, o := range rd.Send {
			switch {
			case o.M.Kind == ReadGrant:
				granted[o.Link] = o.M.Seq
			case o.M.Kind == Ping && o.Link == 2:
				pings = append(pings, o.M)
			}
		}
		if n := len(s.lead.reads); n > 3*readsMax {
			t.Fatalf("the leader remembers %d rounds", n)
		}
	}
	const pingsInFlight = 2 * readsMax // more than the leader remembers
	for requested < rounds {
		requested++
		s.ReadIndex(requested)
		s.Step(2, &Message{Kind: ReadRequest, Seq: requested})
		s.Step(observer, &Message{Kind: ReadRequest, Seq: requested})
		collectReady()
		if len(pings) > pingsInFlight {
			s.Step(2, &Message{Kind: Pong, Seq: pings[0].Seq, Time: pings[0].Time})
			pings = pings[1:]
		}
		if requested > 4*pingsInFlight && granted[0]+4*pingsInFlight < requested {
			t.Fatalf("round %d was requested, but only %d is answered: new rounds delay old ones", requested, granted[0])
		}
	}
	for _, m := range pings {
		s.Step(2, &Message{Kind: Pong, Seq: m.Seq, Time: m.Time})
		collectReady()
	}
	for _, link := range []LinkID{0, 2, observer} {
		if granted[link] != rounds {
			t.Errorf("link %d: %d of %d rounds are answered", link, granted[link], rounds)
		}
	}
}

// Reads requested before the epoch record is committed are answered once it is.
func TestEarlyReadsWait(t *testing.T) {
	c := leaderWithHistory(t)
	c.Ready()
	c.ReadIndex(5)
	if rd := c.Ready(); len(rd.Grants) != 0 {
		t.Errorf("granted %v before the leader serves", rd.Grants)
	}
	for id := LinkID(2); id <= 3; id++ {
		c.Step(id, &Message{Kind: Acknowledge, Epoch: 3, Zxid: c.Last()})
	}
	for _, m := range sent(c.Ready(), Ping) {
		c.Step(2, &Message{Kind: Pong, Seq: m.Seq, Time: m.Time})
	}
	if g := c.Ready().Grants; len(g) != 1 || g[0] != (Grant{5, c.Last()}) {
		t.Errorf("grants %v, want round 5 at %s", g, c.Last())
	}
}

// requestRead has the server on a link ask for a read index, and returns what the leader sends before any answer.
func (s *scriptedServer) requestRead(from LinkID, round uint64) Ready {
	s.Step(from, &Message{Kind: ReadRequest, Epoch: 3, Seq: round})
	return s.Ready()
}

// commitWeights commits these weights for servers 1, 2 and 3.
func (s *scriptedServer) commitWeights(weights ...uint16) {
	s.t.Helper()
	weighted := members(1, 2, 3)
	for i, weight := range weights {
		weighted[i].Vote.Weight = weight
	}
	require.NoError(s.t, s.Reconfigure(weighted, 0, 0))
	s.run()
	s.acknowledgeFrom(s.Last(), 2, 3)
}

// reconnect replaces the link of server 2 by one from this data directory, on which nothing has been said yet.
func (s *scriptedServer) reconnect(directory Incarnation) {
	s.LinkDown(2)
	s.LinkUp(2, 2, directory)
}

// answerOffer has server 2 introduce itself, and accept the epoch that it is offered.
func (s *scriptedServer) answerOffer() {
	s.Step(2, &Message{Kind: FollowerInfo, Accepted: 3, Zxid: s.Last()})
	s.run()
	s.Step(2, &Message{Kind: AckEpoch, Epoch: s.epoch, Seq: s.lead.link(2).offer, Vote: true, Zxid: s.Last(),
		Spans: slices.Clone(s.spans)})
}

// Rule a-request-confirms: which requests of server 2 are granted without a ping.
func TestRequestConfirmsInPairsOnly(t *testing.T) {
	for name, test := range map[string]struct {
		prepare func(*scriptedServer)
		granted bool
	}{
		"three voters":           {func(*scriptedServer) {}, true},
		"four voters":            {func(s *scriptedServer) { s.addGuest(4); s.acknowledgeFrom(s.reconfigure(1, 2, 3, 4), 2, 3, 4) }, false},
		"it has no vote":         {func(s *scriptedServer) { s.acknowledgeFrom(s.reconfigure(1, 3), 2, 3) }, false},
		"it is heavy":            {func(s *scriptedServer) { s.commitWeights(1, 3, 1) }, true},
		"another is heavy":       {func(s *scriptedServer) { s.commitWeights(1, 1, 3) }, false},
		"a pair in both":         {func(s *scriptedServer) { s.reconfigure(1, 2) }, true},
		"a pair in the old only": {func(s *scriptedServer) { s.reconfigure(1, 3) }, false},
		"a pair in the new only": {func(s *scriptedServer) { s.commitWeights(1, 1, 3); s.reconfigure(1, 2, 3) }, false},
		"the leader is leaving":  {func(s *scriptedServer) { s.reconfigure(2, 3) }, false},
		"a new link":             {func(s *scriptedServer) { s.reconnect(Incarnation{2}) }, false},
		"a new link, offered":    {func(s *scriptedServer) { s.reconnect(Incarnation{2}); s.Step(2, &Message{Kind: FollowerInfo}) }, false},
		"a new link, answered":   {func(s *scriptedServer) { s.reconnect(Incarnation{2}); s.answerOffer() }, true},
		"a new directory":        {func(s *scriptedServer) { s.reconnect(Incarnation{9}); s.answerOffer() }, false},
		"a renewal":              {func(s *scriptedServer) { s.renew(); s.answerOffer() }, false},
	} {
		s := servingLeader(t)
		test.prepare(s)
		s.run()
		rd := s.requestRead(2, 1)
		if granted := len(sent(rd, ReadGrant)) > 0; granted != test.granted {
			t.Errorf("%s: granted at once: %v, want %v", name, granted, test.granted)
		}
		if test.granted && len(sent(rd, Ping)) > 0 {
			t.Errorf("%s: the leader pings although nothing waits", name)
		}
	}
}

// A request may have been on its way for any time, so the reads of other servers may have begun after it was sent.
func TestRequestConfirmsNoOtherReads(t *testing.T) {
	s := servingLeader(t)
	observer := s.addGuest(4)
	s.ReadIndex(1)
	s.requestRead(observer, 1)
	rd := s.requestRead(2, 7)
	if grants := sent(rd, ReadGrant); len(rd.Grants) != 0 || len(grants) != 1 || grants[0].Seq != 7 {
		t.Errorf("granted %v to the leader and %v to others, want only round 7", rd.Grants, grants)
	}
}

// Server 3 may have committed a write with the leader, and answered it, before the leader commits it.
func TestRequestCoversWhatAnotherPairMayCommit(t *testing.T) {
	s := distantLeader(t)
	z := s.write()
	s.run()
	if grants := sent(s.requestRead(2, 1), ReadGrant); s.Committed() >= z || len(grants) != 1 || grants[0].Zxid != z {
		t.Errorf("grants %v with %s committed, want one at %s", grants, s.Committed(), z)
	}
}

func TestRequestWaitsForTheEpochRecord(t *testing.T) {
	s := &scriptedServer{t: t, Core: leaderWithHistory(t)}
	s.run()
	if grants := sent(s.requestRead(2, 1), ReadGrant); len(grants) != 0 {
		t.Errorf("granted %v before the leader serves", grants)
	}
	s.acknowledgeFrom(zxid.New(3, 0), 2)
	s.Step(2, &Message{Kind: Pong, Seq: s.lead.pingSeq})
	if grants := sent(s.Ready(), ReadGrant); len(grants) != 1 || grants[0].Zxid != zxid.New(3, 0) {
		t.Errorf("grants %v, want one at the epoch record", grants)
	}
}

// A round that waits for its ping is not granted after a later one that needed none.
func TestGrantsKeepTheirOrder(t *testing.T) {
	s := servingLeader(t)
	s.reconnect(Incarnation{2})
	s.requestRead(2, 1)
	s.answerOffer()
	s.Step(2, &Message{Kind: ReadRequest, Epoch: 3, Seq: 2})
	s.Step(2, &Message{Kind: Pong, Seq: s.lead.pingSeq})
	if grants := sent(s.Ready(), ReadGrant); len(grants) != 1 || grants[0].Seq != 2 {
		t.Errorf("grants %v, want only round 2", grants)
	}
}
