package zab

import (
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// sent returns the messages of one kind that rd sends.
func sent(rd Ready, kind Kind) []Message {
	var out []Message
	for _, o := range rd.Send {
		if o.M.Kind == kind {
			out = append(out, o.M)
		}
	}
	return out
}

// persisted reports everything in rd as durable and returns the next Ready.
func persisted(c *Core, rd Ready) Ready {
	for _, op := range rd.Persist {
		c.Persisted(op.Seq)
	}
	return c.Ready()
}

// threeVoters returns a configuration of the voters 1 to 3, each bound to the data directory with its number.
func threeVoters() *Configuration {
	return &Configuration{Members: []Member{{ID: 1, Voter: true, Incarnation: Incarnation{1}},
		{ID: 2, Voter: true, Incarnation: Incarnation{2}},
		{ID: 3, Voter: true, Incarnation: Incarnation{3}}}}
}

// Rule one-promise-per-epoch: a server promises an epoch to one leader. Another leader that chose
// the same epoch gets an answer without a vote.
func TestEpochIsPromisedToOneLeader(t *testing.T) {
	votes := func(c *Core, id LinkID, leader zxid.ServerID, directory Incarnation) bool {
		c.Leave("another election")
		c.Follow(leader)
		c.LinkUp(id, leader, directory)
		c.Step(id, &Message{Kind: NewEpoch, Epoch: 5})
		acks := sent(persisted(c, c.Ready()), AckEpoch)
		if len(acks) != 1 {
			t.Fatalf("the offer is answered with %+v", acks)
		}
		return acks[0].Vote
	}
	voter := newTestCore(2)
	voter.members.learn(configAt{1, threeVoters()})
	if !votes(voter, 1, 3, Incarnation{3}) || !votes(voter, 2, 3, Incarnation{3}) {
		t.Error("the first leader does not get the vote on each of its links")
	}
	if votes(voter, 3, 1, Incarnation{1}) {
		t.Error("another server gets a vote in the same epoch")
	}
	if votes(voter, 4, 3, Incarnation{33}) {
		t.Error("another data directory with the leader's number gets a vote in the same epoch")
	}
	restarted := New(voter.opt, Recovered{Accepted: 5, PromisedTo: 3, Committed: threeVoters(), CommittedAt: 1})
	if votes(restarted, 5, 3, Incarnation{33}) {
		t.Error("after a restart, a data directory with the leader's number gets a vote in the same epoch")
	}

	c := newTestCore(2)
	c.accepted, c.promisedTo = 5, 1
	c.Follow(3)
	c.LinkUp(1, 3, Incarnation{3})
	c.Step(1, &Message{Kind: NewEpoch, Epoch: 4})
	if rd := c.Ready(); len(sent(rd, NackEpoch)) != 1 || len(rd.Persist) != 0 {
		t.Errorf("an older epoch is answered with %+v", rd)
	}
}

// leaderWithHistory returns the established leader of epoch 3 whose history ends
// with two records of epoch 2, and its links to servers 2 and 3.
func leaderWithHistory(t *testing.T) *Core {
	t.Helper()
	var tail []record.Record
	chain := uint64(0)
	for _, z := range []zxid.Zxid{zxid.New(2, 0), zxid.New(2, 1)} {
		kind := record.Transaction
		if z.Counter() == 0 {
			kind = record.Epoch
		}
		raw := record.Append(nil, chain, z, kind, nil)
		r := record.View(raw)
		chain, tail = r.Chain, append(tail, r)
	}
	o := newTestCore(1).opt
	c := New(o, Recovered{Accepted: 2, PromisedTo: 1, Last: tail[1].Zxid, LastChain: chain, Tail: tail,
		Spans:     []record.Span{{Epoch: 2, Last: 1}},
		Committed: threeVoters(), CommittedAt: 0})
	c.members.committed = configAt{0, threeVoters()}
	c.Tick(1000)
	c.Lead()
	for id := zxid.ServerID(2); id <= 3; id++ {
		c.LinkUp(LinkID(id), id, Incarnation{byte(id)})
		c.Step(LinkID(id), &Message{Kind: FollowerInfo, Accepted: 2, Zxid: tail[1].Zxid})
	}
	persisted(c, c.Ready())
	for id := LinkID(2); id <= 3; id++ {
		c.Step(id, &Message{Kind: AckEpoch, Epoch: 3, Seq: c.lead.link(id).offer, Vote: true, Zxid: tail[1].Zxid,
			Spans: []record.Span{{Epoch: 2, Last: 1}}})
	}
	if c.Phase() != Synchronization {
		t.Fatalf("phase %v, want synchronization", c.Phase())
	}
	return c
}

// Rules step-down-without-quorum, failed-leader-waits: a leader that loses its quorum reports that
// to the election, which lets other servers try first.
func TestLeaderWithoutQuorumFails(t *testing.T) {
	c := leaderWithHistory(t)
	c.Ready()
	c.Tick(c.now + 2*c.opt.Timing.Quorum)
	failed := slices.ContainsFunc(c.Ready().Events, func(e Event) bool { return e.Kind == LeaderFailed })
	if c.Role() != Looking || !failed {
		t.Errorf("role %d, failed %v, want looking and failed", c.Role(), failed)
	}
}

// Rule votes-belong-to-directories: a leader whose vote moves to another data directory cannot stand in for that one.
func TestReplacedLeaderDoesNotCountItself(t *testing.T) {
	c := leaderWithHistory(t)
	next := threeVoters()
	next.Member(1).Incarnation = Incarnation{11}
	c.members.appended(configAt{c.last, next})
	delete(c.lead.lastReplyAt, Incarnation{3})
	if c.quorumAnsweredRecently() {
		t.Error("the leader takes itself and server 2 for a quorum of the new configuration")
	}
}

// Rule failed-leader-waits: a leader whose followers answer but never get its history lets other
// servers try first. Otherwise it would win every election.
func TestLeaderThatSyncsNoFollowerFails(t *testing.T) {
	c := leaderWithHistory(t)
	failed := false
	for end := c.now + 2*c.opt.Timing.Progress; c.Role() == Leading && c.now < end; {
		c.Tick(c.now + c.opt.Timing.Ping)
		rd := c.Ready()
		for _, m := range sent(rd, Ping) {
			c.Step(2, &Message{Kind: Pong, Seq: m.Seq, Time: m.Time})
		}
		failed = failed || slices.ContainsFunc(rd.Events, func(e Event) bool { return e.Kind == LeaderFailed })
	}
	if c.Role() != Looking || !failed {
		t.Errorf("role %d, failed %v, want looking and failed", c.Role(), failed)
	}
}

// Rule commit-own-epoch: a quorum has the records of epoch 2, but nothing is committed until a
// quorum also has the epoch record of epoch 3.
func TestOnlyRecordsOfTheLeadersEpochAreCounted(t *testing.T) {
	c := leaderWithHistory(t)
	rd := persisted(c, c.Ready())
	c.Step(2, &Message{Kind: Acknowledge, Epoch: 3, Zxid: zxid.New(2, 1)})
	c.Step(3, &Message{Kind: Acknowledge, Epoch: 3, Zxid: zxid.New(2, 1)})
	if c.Committed() != 0 || len(rd.Deliver) != 0 {
		t.Fatalf("committed %s by counting records of an earlier epoch", c.Committed())
	}
	c.Step(2, &Message{Kind: Acknowledge, Epoch: 3, Zxid: zxid.New(3, 0)})
	if c.Committed() != zxid.New(3, 0) || len(c.Ready().Deliver) != 3 {
		t.Errorf("committed %s, want the epoch record and all before it", c.Committed())
	}
}

// Rule no-gaps: a follower does not append records that do not continue its log, and leaves the leader.
func TestProposalsMustContinueTheLog(t *testing.T) {
	c := newTestCore(2)
	c.members.learn(configAt{1, threeVoters()})
	c.Follow(1)
	c.LinkUp(1, 1, Incarnation{1})
	c.Step(1, &Message{Kind: NewEpoch, Epoch: 3})
	persisted(c, c.Ready())
	first := record.Append(nil, 0, zxid.New(3, 0), record.Epoch, nil)
	c.Step(1, &Message{Kind: Proposal, Epoch: 3, Prev: 0, Runs: [][]byte{first}})
	third := record.Append(nil, 7, zxid.New(3, 2), record.Transaction, nil)
	c.Step(1, &Message{Kind: Proposal, Epoch: 3, Prev: zxid.New(3, 1), Runs: [][]byte{third}})
	if c.Role() != Looking || c.Last() != zxid.New(3, 0) {
		t.Errorf("role %v, last %s; the follower appended records after a gap", c.Role(), c.Last())
	}
	// A gap is refused even if the previous record seems to match.
	other := newTestCore(2)
	other.Follow(1)
	other.LinkUp(1, 1, Incarnation{1})
	other.Step(1, &Message{Kind: NewEpoch, Epoch: 4})
	persisted(other, other.Ready())
	fourth := record.Append(nil, 0, zxid.New(4, 0), record.Epoch, nil)
	other.Step(1, &Message{Kind: Proposal, Epoch: 4, Prev: zxid.New(3, 9), Runs: [][]byte{fourth}})
	if other.Role() != Looking || other.Last() != 0 {
		t.Errorf("role %v, last %s; the follower appended records after an unknown one", other.Role(), other.Last())
	}
}

// A read index needs pongs to a ping that was sent after the request. Earlier pongs do not show who leads now.
func TestReadIndexWaitsForALaterPong(t *testing.T) {
	c := leaderWithHistory(t)
	persisted(c, c.Ready())
	for id := LinkID(2); id <= 3; id++ {
		c.Step(id, &Message{Kind: Acknowledge, Epoch: 3, Zxid: zxid.New(3, 0)})
	}
	c.Ready()
	if !c.Serving() {
		t.Fatal("the leader does not serve")
	}
	for range 20 { // pings that are answered immediately
		c.ping()
		for _, m := range sent(c.Ready(), Ping) {
			c.Step(2, &Message{Kind: Pong, Seq: m.Seq, Time: m.Time})
		}
	}
	c.ReadIndex(77)
	rd := c.Ready()
	if len(rd.Grants) != 0 {
		t.Fatal("granted by pongs from before the request")
	}
	pings := sent(rd, Ping)
	if len(pings) == 0 {
		t.Fatal("the leader sent no ping to confirm the read index")
	}
	c.Step(2, &Message{Kind: Pong, Seq: pings[0].Seq, Time: pings[0].Time})
	if g := c.Ready().Grants; len(g) != 1 || g[0].Round != 77 || g[0].Zxid != zxid.New(3, 0) {
		t.Errorf("grants %v, want request 77 at the commit point", g)
	}
}

// A follower that sent follower_info twice gets two new_epoch messages. Only its answer to the
// latest one counts, and only once: an older answer describes a log that has changed since.
func TestOnlyTheAnswerToTheLastOfferCounts(t *testing.T) {
	c := leaderWithHistory(t)
	persisted(c, c.Ready())
	c.Step(2, &Message{Kind: Acknowledge, Epoch: 3, Zxid: zxid.New(3, 0)})
	c.Ready()
	l := c.lead.link(3)
	c.Step(3, &Message{Kind: FollowerInfo, Accepted: 3, Zxid: zxid.New(2, 1)})
	first := l.offer
	c.Step(3, &Message{Kind: FollowerInfo, Accepted: 3, Zxid: zxid.New(2, 1)})
	answer := Message{Kind: AckEpoch, Epoch: 3, Vote: true, Zxid: zxid.New(2, 5),
		Spans: []record.Span{{Epoch: 2, Last: 5}}}
	syncs := func(seq uint64) int {
		answer.Seq = seq
		c.Step(3, &answer)
		return len(sent(c.Ready(), Truncate))
	}
	if n := syncs(first); n != 0 {
		t.Error("the answer to an earlier offer began a synchronization")
	}
	last := l.offer
	if n := syncs(last); n != 1 {
		t.Errorf("the answer to the last offer began %d synchronizations, want 1", n)
	}
	if n := syncs(last); n != 0 {
		t.Error("a second answer restarted the synchronization")
	}
}

// Rule votes-belong-to-directories: a leader says which voters have lost their data, because it may wait for them for ever.
func TestLeaderNamesVotersWithoutData(t *testing.T) {
	c := New(newTestCore(1).opt, Recovered{Accepted: 2, Last: zxid.New(2, 0), Spans: []record.Span{{Epoch: 2}}, Committed: threeVoters()})
	c.Tick(1000)
	c.Lead()
	for id := zxid.ServerID(2); id <= 3; id++ {
		c.LinkUp(LinkID(id), id, Incarnation{99})
		c.Step(LinkID(id), &Message{Kind: FollowerInfo, Blank: true})
	}
	c.lead.deadline = c.now
	c.Tick(c.now + 1)
	if events := c.Ready().Events; c.Role() != Looking || !strings.Contains(events[len(events)-1].Detail, "server 2 and server 3 came back without data") {
		t.Errorf("events %v", events)
	}
}

// A server that still ran ZooKeeper when the others founded the cluster has lost nothing.
func TestLeaderDoesNotNameTheLastServerOfAReplacement(t *testing.T) {
	members := threeVoters()
	members.Member(3).Incarnation = Incarnation{}
	c := New(newTestCore(1).opt, Recovered{Accepted: 2, Last: zxid.New(2, 0), Spans: []record.Span{{Epoch: 2}}, Committed: members})
	c.Tick(1000)
	c.Lead()
	c.LinkUp(3, 3, Incarnation{99})
	c.Step(3, &Message{Kind: FollowerInfo, Blank: true})
	if lost := c.LostVotes(); c.Role() != Leading || lost != "" {
		t.Errorf("role %v, lost votes: %q", c.Role(), lost)
	}
}
