package standin

import (
	"encoding/binary"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab"
)

// TestServerZero: under another number, the leader would accept this server, but not count it.
func TestServerZero(t *testing.T) {
	n := Numbering{Zero: 256}
	c := New(Options{Self: 256, Numbering: n, Members: []zab.Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 256, Voter: true}}}, Disk{})
	c.HearVote(1, Vote{State: VoteLeading, Leader: 1})
	c.Connected(c.Target().Attempt)
	if sent := c.Packets(); len(sent) != 1 || binary.BigEndian.Uint64(sent[0].Data) != 0 {
		t.Errorf("it introduces itself with %v", sent)
	}
	if zero, one := (Vote{Leader: n.Ours(0)}), (Vote{Leader: n.Ours(1)}); zero.Leader != 256 || zero.compare(&one, n) >= 0 {
		t.Error("a vote for server 0 beats one for server 1, unlike in ZooKeeper")
	}
}
