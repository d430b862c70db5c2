package zab

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A record is committed once a majority has it on disk, whether or not this server does: leaders
// and followers answer clients while their own disk is slow.
func TestCommitDoesNotWaitForOwnDisk(t *testing.T) {
	leader := leaderWithHistory(t)
	leader.opt.HistoryBytes = 1
	epoch := zxid.New(3, 0)
	leader.Ready()
	history := Message{Kind: Proposal, Epoch: 3, Runs: runs(leader.tail.records)}
	for id := LinkID(2); id <= 3; id++ {
		leader.Step(id, &Message{Kind: Acknowledge, Epoch: 3, Zxid: epoch})
	}
	if n := len(leader.Ready().Deliver); n != 3 || leader.Durable() >= epoch || !leader.Serving() {
		t.Errorf("leader: %d records delivered, durable %s, serving %v", n, leader.Durable(), leader.Serving())
	}
	if !leader.tail.holds(leader.Durable()) {
		t.Error("the leader dropped records from memory that its log does not have yet")
	}

	follower := followerOf(t, 3)
	follower.Step(1, &history)
	follower.Ready()
	follower.Step(1, &Message{Kind: Commit, Epoch: 3, Zxid: epoch})
	rd := follower.Ready()
	if len(rd.Deliver) != 3 || follower.Durable() != 0 {
		t.Errorf("follower: %d records delivered, durable %s", len(rd.Deliver), follower.Durable())
	}
	if acks := sent(rd, Acknowledge); len(acks) != 0 {
		t.Errorf("acknowledged %v before anything is durable", acks)
	}
}

// leaderWithSlowDisk returns the leader of epoch 3 and the Ready whose disk work is unfinished. The
// other servers have its epoch record.
func leaderWithSlowDisk(t *testing.T) (*Core, Ready) {
	t.Helper()
	c := leaderWithHistory(t)
	rd := c.Ready()
	for id := LinkID(2); id <= 3; id++ {
		c.Step(id, &Message{Kind: Acknowledge, Epoch: 3, Zxid: zxid.New(3, 0)})
	}
	return c, rd
}

// followerOf returns server 2, which has an empty log and has promised epoch e to server 1.
func followerOf(t *testing.T, e zxid.Epoch) *Core {
	t.Helper()
	follower := newTestCore(2)
	follower.Follow(1)
	follower.LinkUp(1, 1, Incarnation{1})
	follower.Step(1, &Message{Kind: NewEpoch, Epoch: e, Seq: 1})
	if acks := sent(persisted(follower, follower.Ready()), AckEpoch); len(acks) != 1 {
		t.Fatalf("got %d answers to new_epoch", len(acks))
	}
	return follower
}

// The followers commit without this leader's disk, so without this limit its queue would grow for ever.
func TestLeaderWithSlowDiskStopsProposing(t *testing.T) {
	c, rd := leaderWithSlowDisk(t)
	for n := 0; !c.Congested(); n++ {
		if n > c.opt.WindowBytes {
			t.Fatal("the leader keeps proposing although its own disk is stuck")
		}
		c.Propose(func(b []byte) []byte { return append(b, make([]byte, 100)...) })
	}
	persisted(c, persisted(c, rd))
	if c.Congested() || c.unsynced != 0 {
		t.Errorf("%d bytes are counted as unwritten after all were written", c.unsynced)
	}
}
