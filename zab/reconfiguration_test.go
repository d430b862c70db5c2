package zab

import (
	"errors"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// scriptedServer is a Core whose peers and disk the test plays. Unless a test says otherwise, it is server 1, the
// established leader of servers 1, 2 and 3 in epoch 3.
type scriptedServer struct {
	t *testing.T
	*Core
	nextLink LinkID
}

func servingLeader(t *testing.T) *scriptedServer {
	t.Helper()
	s := &scriptedServer{t, leaderWithHistory(t), 10}
	s.run()
	s.acknowledgeFrom(zxid.New(3, 0), 2, 3)
	if !s.CanPropose() {
		t.Fatal("the leader does not serve")
	}
	return s
}

// run makes everything durable and returns what was sent in the meantime.
func (s *scriptedServer) run() Ready {
	rd := s.Ready()
	send, events := slices.Clone(rd.Send), slices.Clone(rd.Events)
	for _, op := range rd.Persist {
		s.Persisted(op.Seq)
	}
	after := s.Ready()
	after.Send = append(send, after.Send...)
	after.Events = append(events, after.Events...)
	return after
}

// acknowledgeFrom has the links with these numbers acknowledge up to z.
func (s *scriptedServer) acknowledgeFrom(z zxid.Zxid, links ...LinkID) {
	for _, id := range links {
		s.Step(id, &Message{Kind: Acknowledge, Epoch: 3, Zxid: z})
	}
	s.run()
}

// addGuest connects a guest, a server that is not a member, and brings it up to date.
func (s *scriptedServer) addGuest(id zxid.ServerID) LinkID {
	s.t.Helper()
	link := LinkID(id)
	s.LinkUp(link, id, Incarnation{byte(id)})
	s.Step(link, &Message{Kind: FollowerInfo, Blank: true})
	s.run()
	s.Step(link, &Message{Kind: AckEpoch, Epoch: 3, Seq: s.lead.link(link).offer, Vote: true})
	s.run()
	s.acknowledgeFrom(s.Committed(), link)
	if s.lead.link(link).stage != upToDate {
		s.t.Fatalf("server %d is not up to date", id)
	}
	return link
}

func members(ids ...zxid.ServerID) []Member {
	var out []Member
	for _, id := range ids {
		out = append(out, Member{ID: id, Voter: true})
	}
	return out
}

func (s *scriptedServer) reconfigure(ids ...zxid.ServerID) zxid.Zxid {
	s.t.Helper()
	if err := s.Reconfigure(members(ids...), 0, 0); err != nil {
		s.t.Fatalf("members %v: %v", ids, err)
	}
	s.run()
	return s.Last()
}

func (s *scriptedServer) wantCommitted(z zxid.Zxid, when string) {
	s.t.Helper()
	if s.Committed() != z {
		s.t.Errorf("%s: committed %s, want %s", when, s.Committed(), z)
	}
}

// write appends the body of a small transaction, for Propose.
func write(b []byte) []byte { return append(b, "w"...) }

// Rule two-majorities: from its record on, a new configuration needs its own majority and the old one's.
func TestBothMajoritiesCountWhileAConfigurationIsPending(t *testing.T) {
	s := servingLeader(t)
	s.addGuest(4)
	s.addGuest(5)
	before := s.Committed()
	z := s.reconfigure(1, 4, 5)
	s.Propose(write)
	s.run()
	s.acknowledgeFrom(s.Last(), 2, 3)
	s.wantCommitted(before, "the old majority alone has the record")
	s.acknowledgeFrom(s.Last(), 4)
	s.wantCommitted(s.Last(), "both have it")
	if cfg := s.Configuration(); cfg.Member(2) != nil || cfg.Member(5).Incarnation != (Incarnation{5}) ||
		s.Last() <= z {
		t.Errorf("configuration %+v", cfg)
	}

	other := servingLeader(t)
	other.addGuest(4)
	other.addGuest(5)
	before = other.Committed()
	other.reconfigure(1, 4, 5)
	other.acknowledgeFrom(other.Last(), 4, 5)
	other.wantCommitted(before, "the new majority alone has the record")
	other.acknowledgeFrom(other.Last(), 2)
	other.wantCommitted(other.Last(), "both have it")

	// Once it is committed the old one does not count any more.
	other.Propose(write)
	other.run()
	before = other.Committed()
	other.acknowledgeFrom(other.Last(), 2, 3)
	other.wantCommitted(before, "only removed servers have the write")
	other.acknowledgeFrom(other.Last(), 5)
	other.wantCommitted(other.Last(), "the new majority has it")
}

// Rules one-change-at-a-time, new-quorum-at-hand: one change at a time, and only with a quorum connected.
func TestReconfigurationsAreRefused(t *testing.T) {
	s := servingLeader(t)
	if err := s.Reconfigure(members(1, 6, 7), 0, 0); !errors.Is(err, ErrReconfigNoQuorum) {
		t.Errorf("a majority of servers that never connected: %v", err)
	}
	four := s.addGuest(4)
	s.Step(four, &Message{Kind: Pong})
	if err := s.Reconfigure(members(4, 6, 7), 0, 0); !errors.Is(err, ErrReconfigNoQuorum) {
		t.Errorf("one of three is connected: %v", err)
	}
	s.reconfigure(1, 2, 3, 4)
	if err := s.CheckReconfigure(members(1, 2, 3)); !errors.Is(err, ErrReconfigPending) {
		t.Errorf("while another is pending: %v", err)
	}
	s.acknowledgeFrom(s.Last(), 2, 3, 4)
	s.reconfigure(1, 2, 3)
}

// The vote of a new voter counts only once the voter is up to date. A further configuration then
// names its data directory, and is committed without its vote.
func TestNewVoterVotesOnceUpToDate(t *testing.T) {
	s := servingLeader(t)
	z := s.reconfigure(1, 2, 3, 4)
	s.acknowledgeFrom(z, 2, 3)
	s.wantCommitted(z, "three of four have it")
	if m := s.Configuration().Member(4); m.Incarnation != (Incarnation{}) {
		t.Fatalf("server 4 is bound to %x before it connected", m.Incarnation)
	}
	s.addGuest(4)
	bind := s.Last()
	if bind == z {
		t.Fatal("no configuration binds server 4 although it is up to date")
	}
	s.acknowledgeFrom(bind, 4, 2)
	s.wantCommitted(z, "server 4 and two others: its own vote must not count for its binding")
	s.acknowledgeFrom(bind, 3)
	s.wantCommitted(bind, "three bound voters")
	s.Propose(write)
	s.run()
	s.acknowledgeFrom(s.Last(), 4, 2)
	s.wantCommitted(s.Last(), "server 4 counts now")
}

// Rule votes-belong-to-directories: acknowledgements of servers without a vote do not count.
func TestGuestsAndObserversDoNotCount(t *testing.T) {
	s := servingLeader(t)
	s.addGuest(4)
	s.addGuest(5)
	err := s.Reconfigure([]Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}, {ID: 4}}, 0,
		0)
	require.NoError(t, err)
	s.run()
	s.acknowledgeFrom(s.Last(), 2, 3)
	before := s.Committed()
	s.Propose(write)
	s.run()
	s.Step(4, &Message{Kind: Acknowledge, Epoch: 3, Zxid: s.Last()})
	s.Step(5, &Message{Kind: Acknowledge, Epoch: 3, Zxid: s.Last()})
	s.wantCommitted(before, "an observer and a guest have the write")

	s.Propose(write)
	s.run()
	s.acknowledgeFrom(s.Last(), 2)
	s.wantCommitted(s.Last(), "two of three voters have the write, without the observer")
}

// Rule removed-leader-hands-over: a leader that is not in the new configuration proposes nothing
// after it, commits it, and hands over to the voter with the most records.
func TestRemovedLeaderHandsOver(t *testing.T) {
	s := servingLeader(t)
	z := s.reconfigure(2, 3)
	if s.CanPropose() {
		t.Error("the leader proposes after the configuration that removes it")
	}
	s.acknowledgeFrom(z, 3)
	s.wantCommitted(zxid.New(3, 0), "one of the two that remain")
	if s.Role() != Leading {
		t.Fatal("the leader left before the configuration was committed")
	}
	s.acknowledgeFrom(z, 2)
	for id := LinkID(2); id <= 3; id++ {
		s.Step(id, &Message{Kind: Pong, Time: s.now})
	}
	s.Tick(s.now + 10)
	rd := s.Ready()
	offers := sent(rd, HandOver)
	if s.Role() != Looking || len(offers) != 2 || offers[0].Seq != 2 && offers[0].Seq != 3 {
		t.Errorf("role %v, offers %+v", s.Role(), offers)
	}
	if s.Committed() != z {
		t.Errorf("committed %s, want %s and nothing after it", s.Committed(), z)
	}
}

// A voter that is being removed gets the record that removes it: in a cluster of two that record
// needs its acknowledgement.
func TestRemovedVoterGetsItsRemoval(t *testing.T) {
	s := servingLeader(t)
	s.acknowledgeFrom(s.reconfigure(1, 2), 2, 3)
	z := s.reconfigure(1)
	if l := s.lead.link(2); l.sent != z {
		t.Errorf("server 2 was sent records up to %s, want %s", l.sent, z)
	}
	s.wantCommitted(s.Last()-1, "only the leader has it")
	s.acknowledgeFrom(z, 2)
	s.wantCommitted(z, "both of the old two have it")
}

// Rule adopt-longer-history: a voter that a pending configuration removes still counts in the one
// before, so its longer history is adopted.
func TestLongerHistoryOfARemovedVoterIsAdopted(t *testing.T) {
	c := newTestCore(2)
	c.members.learn(configAt{1, threeVoters()})
	c.members.appended(configAt{2, &Configuration{Members: []Member{{ID: 2, Voter: true,
		Incarnation: Incarnation{2}}}}})
	c.Lead()
	c.LinkUp(3, 3, Incarnation{3})
	c.Step(3, &Message{Kind: FollowerInfo})
	persisted(c, c.Ready())
	c.Step(3, &Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(3).offer, Vote: true, Zxid: zxid.New(0, 9),
		Spans: nil})
	if c.Phase() != Pull {
		t.Errorf("phase %v, want the leader to adopt server 3's history", c.Phase())
	}
}

// Rule judge-adopted-members: an adopted history may contain a configuration that needs another
// quorum of promises. If it removes the leader, the leader gives up.
func TestAdoptedConfigurationIsChecked(t *testing.T) {
	c := newTestCore(1)
	c.members.learn(configAt{1, threeVoters()})
	c.Lead()
	c.LinkUp(2, 2, Incarnation{2})
	c.Step(2, &Message{Kind: FollowerInfo})
	persisted(c, c.Ready())
	c.members.appended(configAt{2, &Configuration{Members: []Member{{ID: 1, Voter: true, Incarnation: Incarnation{1}},
		{ID: 4, Voter: true, Incarnation: Incarnation{4}}, {ID: 5, Voter: true, Incarnation: Incarnation{5}}}}})
	c.Step(2, &Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(2).offer, Vote: true})
	if c.Phase() != Discovery {
		t.Errorf("phase %v: established without a quorum of the configuration in the log", c.Phase())
	}
	c.members.truncated(1)
	c.members.learn(configAt{3, &Configuration{Members: []Member{{ID: 2, Voter: true, Incarnation: Incarnation{2}}}}})
	c.maybeEstablish()
	if c.Role() != Looking {
		t.Errorf("role %v, want a leader that a committed configuration removes to give up", c.Role())
	}
}

// The only voter was being replaced, and the new one crashed before it had the record. The old
// voter leads again, copies the record to the new one, and hands over. If it could not stand for election, the cluster would
// never have a leader again.
func TestVoterBeingReplacedKeepsLeading(t *testing.T) {
	c := newTestCore(1)
	c.members.learn(configAt{1, &Configuration{Members: []Member{{ID: 1, Voter: true, Incarnation: Incarnation{1}}}}})
	c.members.appended(configAt{2, &Configuration{Members: []Member{{ID: 3, Voter: true,
		Incarnation: Incarnation{3}}}}})
	if !c.Eligible() {
		t.Fatal("the only voter may not stand, although its removal is not committed")
	}
	c.Lead()
	c.LinkUp(3, 3, Incarnation{3})
	c.Step(3, &Message{Kind: FollowerInfo})
	persisted(c, c.Ready())
	c.Step(3, &Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(3).offer, Vote: true})
	rd := persisted(c, c.Ready())
	if c.Phase() != Synchronization || len(rd.Close) != 0 {
		t.Fatalf("phase %v, want the promise of the new voter to establish the old one", c.Phase())
	}
	c.Step(3, &Message{Kind: Acknowledge, Epoch: c.epoch, Zxid: c.Last()})
	c.Ready()
	if c.Committed() != c.Last() || c.CanPropose() {
		t.Errorf("committed %s of %s, proposes %v; want everything committed and nothing after it", c.Committed(),
			c.Last(), c.CanPropose())
	}
	c.Step(3, &Message{Kind: Pong, Time: c.now})
	c.Tick(c.now + 10)
	if offers := sent(c.Ready(), HandOver); c.Role() != Looking || len(offers) != 1 || offers[0].Seq != 3 {
		t.Errorf("role %v, offers %v; want leadership handed to server 3", c.Role(), offers)
	}
}

// Rule judge-adopted-members, from end to end: the leader adopts a follower's history, and the
// configuration in it needs promises that the leader does not have.
func TestAdoptedConfigurationNeedsItsQuorum(t *testing.T) {
	c := newTestCore(1)
	c.members.learn(configAt{1, threeVoters()})
	c.Lead()
	c.LinkUp(2, 2, Incarnation{2})
	c.Step(2, &Message{Kind: FollowerInfo, Accepted: 1, Zxid: zxid.New(1, 1)})
	persisted(c, c.Ready())
	next := &Configuration{Members: []Member{{ID: 1, Voter: true, Incarnation: Incarnation{1}},
		{ID: 4, Voter: true, Incarnation: Incarnation{4}}, {ID: 5, Voter: true, Incarnation: Incarnation{5}}}}
	first := record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, nil))
	second := record.View(record.Append(nil, first.Chain, zxid.New(1, 1), record.Config,
		AppendConfiguration(nil, next)))
	c.Step(2, &Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(2).offer, Vote: true, Zxid: zxid.New(1, 1),
		Spans: []record.Span{{Epoch: 1, Last: 1}}})
	if c.Phase() != Pull {
		t.Fatalf("phase %v, want the leader to adopt server 2's history", c.Phase())
	}
	c.Step(2, &Message{Kind: Proposal, Epoch: c.epoch, Prev: 0, Runs: [][]byte{first.Raw, second.Raw}})
	persisted(c, c.Ready())
	if c.Last() != zxid.New(1, 1) || c.Phase() != Discovery {
		t.Errorf("last %s, phase %v: established without the promises that the adopted configuration needs", c.Last(),
			c.Phase())
	}
}

// Rule restart-discovery: an answer with a newer committed configuration, or from a log that has
// records of the chosen epoch, restarts discovery.
func TestDiscoveryRestarts(t *testing.T) {
	newer := &Configuration{Members: []Member{{ID: 1, Voter: true, Incarnation: Incarnation{1}},
		{ID: 3, Voter: true, Incarnation: Incarnation{3}}}}
	for name, answer := range map[string]Message{
		"a newer configuration": {ConfigZxid: 2, Config: AppendConfiguration(nil, newer)},
		"an epoch that is used": {Zxid: zxid.New(1, 4), Spans: nil},
	} {
		c := newTestCore(1)
		c.members.learn(configAt{1, threeVoters()})
		c.Lead()
		c.LinkUp(2, 2, Incarnation{2})
		c.Step(2, &Message{Kind: FollowerInfo})
		persisted(c, c.Ready())
		first := c.epoch
		answer.Kind, answer.Epoch, answer.Seq, answer.Vote = AckEpoch, first, c.lead.link(2).offer, true
		c.Step(2, &answer)
		if c.Phase() != Discovery || c.epoch == first {
			t.Errorf("%s: phase %v, epoch %d after %d; want the leader to choose another epoch", name, c.Phase(),
				c.epoch, first)
		}
	}
}

// Rule restart-discovery: the leader waits for a vote that can still come, but not for one that was given to another server.
func TestTakenEpochIsGivenUp(t *testing.T) {
	c := newTestCore(1)
	c.members.learn(configAt{1, threeVoters()})
	c.Lead()
	c.LinkUp(2, 2, Incarnation{2})
	c.LinkUp(3, 3, Incarnation{3})
	c.Step(2, &Message{Kind: FollowerInfo})
	c.Step(3, &Message{Kind: FollowerInfo})
	persisted(c, c.Ready())
	first := c.epoch

	c.Step(2, &Message{Kind: AckEpoch, Epoch: first, Seq: c.lead.link(2).offer, Vote: false})
	c.Tick(1010)
	if c.epoch != first {
		t.Fatalf("the leader chose epoch %d after %d, although server 3 can still vote", c.epoch, first)
	}

	c.LinkDown(3)
	c.Tick(1020)
	if c.Phase() != Discovery || c.epoch <= first {
		t.Errorf("phase %v, epoch %d after %d; want the leader to choose a higher epoch", c.Phase(), c.epoch, first)
	}
}

// A server that was removed while it stood for election has accepted an epoch above the cluster's. It can
// follow again after the leader renews its epoch. A server that claims an absurd epoch causes no renewal.
func TestStuckGuestIsFreed(t *testing.T) {
	for _, test := range []struct {
		accepted zxid.Epoch
		renewed  bool
	}{{4, true}, {1 << 20, false}} {
		s := servingLeader(t)
		s.LinkUp(9, 9, Incarnation{9})
		s.Step(9, &Message{Kind: FollowerInfo, Accepted: test.accepted})
		s.Step(9, &Message{Kind: NackEpoch, Accepted: test.accepted})
		if s.lead.renewing != test.renewed {
			t.Errorf("accepted %d: renewing %v, want %v", test.accepted, s.lead.renewing, test.renewed)
		}
		if !test.renewed {
			continue
		}
		for _, id := range []LinkID{2, 3, 9} {
			s.Step(id, &Message{Kind: FollowerInfo, Accepted: max(3, test.accepted*zxid.Epoch(id/9)),
				Zxid: zxid.New(3, 0)})
		}
		s.run()
		if _, e := s.Leader(); e != 5 {
			t.Errorf("epoch %d was chosen, want 5: above what the guest accepted", e)
		}
	}
}
