package zab

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// adoptingLeader returns the leader of three servers, server 1, while it copies two records from server 2 on link 2.
func adoptingLeader(t *testing.T) (c *Core, records [2]record.Record) {
	t.Helper()
	records[0] = record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, nil))
	records[1] = record.View(record.Append(nil, records[0].Chain, zxid.New(1, 1), record.Transaction, nil))
	c = newTestCore(1)
	c.members.learn(configAt{1, threeVoters()})
	c.Tick(1000)
	c.Lead()
	promise(c, 2, 2, records[1].Zxid)
	if c.Phase() != Pull {
		t.Fatalf("phase %v, want the leader to adopt server 2's history", c.Phase())
	}
	c.Ready()
	return c, records
}

// promise connects a server on a link and has it promise the epoch, with a history that ends at z.
func promise(c *Core, link LinkID, server zxid.ServerID, z zxid.Zxid) {
	c.LinkUp(link, server, Incarnation{byte(server)})
	c.Step(link, &Message{Kind: FollowerInfo, Accepted: 1, Zxid: z})
	persisted(c, c.Ready())
	m := Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(link).offer, Vote: true, Zxid: z}
	if z != 0 {
		m.Spans = []record.Span{{Epoch: z.Epoch(), Last: z.Counter()}}
	}
	c.Step(link, &m)
}

// The leader asks a donor again after it reconnects. It must not wait for the closed link.
func TestReconnectedDonorIsAskedAgain(t *testing.T) {
	for name, loseDonor := range map[string]func(*Core){
		"the link ends":        func(c *Core) { c.LinkDown(2) },
		"another replaces it":  func(*Core) {},
		"the donor was silent": func(c *Core) { c.Tick(1000 + c.opt.Timing.Peer + 10) },
	} {
		c, records := adoptingLeader(t)
		c.Step(2, &Message{Kind: Proposal, Epoch: c.epoch, Prev: 0, Runs: [][]byte{records[0].Raw}})
		persisted(c, c.Ready())
		loseDonor(c)
		promise(c, 5, 2, records[1].Zxid)
		c.Tick(c.now + 10)
		pulls := sent(c.Ready(), HistoryPull)
		if c.Phase() != Pull || len(pulls) != 1 || pulls[0].Zxid != records[0].Zxid {
			t.Errorf("%s: phase %v, asked %+v; want server 2 asked for the records after %s", name, c.Phase(), pulls,
				records[0].Zxid)
			continue
		}
		c.Step(5, &Message{Kind: Proposal, Epoch: c.epoch, Prev: records[0].Zxid, Runs: [][]byte{records[1].Raw}})
		persisted(c, c.Ready())
		if c.Phase() != Synchronization || c.spans[0].Last != 1 {
			t.Errorf("%s: phase %v, %+v; want the leader established on the whole history", name, c.Phase(), c.spans)
		}
	}
}

// If the donor stays away, the other promises are enough, once the received part of its history is durable.
func TestMissingDonorIsNotNeeded(t *testing.T) {
	c, records := adoptingLeader(t)
	c.Step(2, &Message{Kind: Proposal, Epoch: c.epoch, Prev: 0, Runs: [][]byte{records[0].Raw}})
	pendingSeq := c.Ready().Persist[0].Seq
	c.LinkDown(2)
	promise(c, 3, 3, 0)
	c.Tick(c.now + 10)
	if c.Phase() != Pull {
		t.Errorf("phase %v, want the leader to wait for its disk", c.Phase())
	}
	c.Persisted(pendingSeq)
	c.Tick(c.now + 10)
	if c.Phase() != Synchronization || c.spans[0] != (record.Span{Epoch: 1, Last: 0}) {
		t.Errorf("phase %v, %+v; want the leader established with the record that it received", c.Phase(), c.spans)
	}
}

// Rule progress-buys-time: a follower that keeps reconnecting does not extend the leader's deadline.
func TestReconnectingIsNoProgress(t *testing.T) {
	c, _ := adoptingLeader(t)
	c.LinkDown(2)
	for link := LinkID(10); c.Role() == Leading; link++ {
		if c.now > 1000+10*(c.opt.Timing.Progress+c.opt.Timing.Establish) {
			t.Fatal("still leading, without a quorum")
		}
		c.LinkUp(link, 4, Incarnation{4})
		c.Step(link, &Message{Kind: FollowerInfo, Accepted: 1})
		c.Step(link, &Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(link).offer, Vote: true})
		c.Ready()
		c.Tick(c.now + 100)
	}
}

func TestAdoptedRecordsLeaveMemory(t *testing.T) {
	const records, uncommitted = 200, 3
	c := newTestCore(1)
	c.members.learn(configAt{1, threeVoters()})
	c.Lead()
	promise(c, 2, 2, zxid.New(1, records))
	commit := zxid.New(1, records-uncommitted)
	raw := record.Append(nil, 0, zxid.New(1, 0), record.Epoch, nil)
	for c.Phase() == Pull {
		c.Step(2, &Message{Kind: Proposal, Epoch: c.epoch, Prev: c.last, Commit: commit, Runs: [][]byte{raw}})
		persisted(c, c.Ready())
		require.LessOrEqual(t, c.tail.bytes, c.opt.HistoryBytes)
		raw = record.Append(nil, c.lastChain, c.last+1, record.Transaction, make([]byte, 100))
	}
	require.Equal(t, commit, c.Delivered())
}

// Rule bounded-backlog.
func TestDonorWaitsForAFullBacklog(t *testing.T) {
	c, records := adoptingLeader(t)
	c.Step(2, &Message{Kind: Proposal, Epoch: c.epoch, Commit: records[0].Zxid, Runs: [][]byte{records[0].Raw}})
	c.SetBacklog(0, backlogWindows*c.opt.WindowBytes)
	require.Empty(t, sent(persisted(c, c.Ready()), Acknowledge))
	c.SetBacklog(records[0].Zxid, 0)
	require.Len(t, sent(c.Ready(), Acknowledge), 1)
}
