package zab

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Rule found-together: server 2 promises the first epoch, so the founding depends on what server 3 does. The observer never connects.
func TestFoundingNeedsEveryPromise(t *testing.T) {
	introduce := func(c *Core, id LinkID) {
		c.Step(id, &Message{Kind: FollowerInfo, Blank: true, Table: c.opt.TableHash})
	}
	promise := func(c *Core, id LinkID) {
		c.Step(id, &Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.lead.link(id).offer, Vote: true})
	}
	returnsWith := func(directory Incarnation) func(*Core) {
		return func(c *Core) {
			c.LinkUp(4, 3, directory)
			introduce(c, 4)
			promise(c, 4)
		}
	}
	for name, test := range map[string]struct {
		third   func(*Core)
		founded bool
	}{
		"it promises":                      {func(c *Core) { promise(c, 3) }, true},
		"it is silent":                     {func(*Core) {}, false},
		"its link ends":                    {func(c *Core) { c.LinkDown(3) }, false},
		"it promises on a new link":        {returnsWith(Incarnation{3}), true},
		"it promises with a new directory": {returnsWith(Incarnation{9}), false},
	} {
		c := newTestCore(1)
		c.opt.Table = []Member{{ID: 1, Voter: true}, {ID: 2, Voter: true}, {ID: 3, Voter: true}, {ID: 4}}
		c.Lead()
		c.LinkUp(2, 2, Incarnation{2})
		c.LinkUp(3, 3, Incarnation{3})
		introduce(c, 2)
		introduce(c, 3)
		persisted(c, c.Ready())

		test.third(c)
		promise(c, 2)
		if c.Established() != test.founded {
			t.Errorf("%s: founded: %v, want %v", name, c.Established(), test.founded)
		}
	}
}

// Server 3 was empty when it introduced itself, but its promise shows an earlier founding, which may be committed.
func TestFounderAdoptsAnEarlierFounding(t *testing.T) {
	earlier := threeVoters()
	earlier.Cluster = [16]byte{7}
	first := zxid.New(1, 0)
	raw := record.Append(nil, 0, first, record.Epoch, AppendConfiguration(nil, earlier))

	c := newTestCore(1)
	c.Lead()
	for id := zxid.ServerID(2); id <= 3; id++ {
		c.LinkUp(LinkID(id), id, Incarnation{byte(id)})
		c.Step(LinkID(id), &Message{Kind: FollowerInfo, Accepted: 1, Blank: true})
	}
	persisted(c, c.Ready())
	c.Step(2, &Message{Kind: AckEpoch, Epoch: 2, Seq: c.lead.link(2).offer, Vote: true})
	c.Step(3, &Message{Kind: AckEpoch, Epoch: 2, Seq: c.lead.link(3).offer, Vote: true, Zxid: first, Spans: []record.Span{{Epoch: 1}}})
	c.Step(3, &Message{Kind: Proposal, Epoch: 2, Runs: [][]byte{raw}})
	persisted(c, c.Ready())

	if !c.Established() {
		t.Fatalf("phase %v, want synchronization", c.Phase())
	}
	if got := c.members.newest().Cluster; got != earlier.Cluster {
		t.Errorf("it leads cluster %x, want %x", got, earlier.Cluster)
	}
}
