package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// pendingRead is one server's round of reads. It waits until a quorum confirms that this server still leads.
type pendingRead struct {
	link  LinkID // 0 for this server itself
	round uint64
	at    zxid.Zxid
	seq   uint64 // the ping that must be answered; 0 before it is sent
}

// readsMax bounds the waiting rounds of one server. Beyond it, the newest waiting round is merged
// into the next one, so no round is refused or forgotten.
const readsMax = 64

// ReadIndex asks for a zxid such that reading a state that includes it is linearizable. The caller
// numbers rounds in ascending order, and reads that arrive together share one. The answer appears in
// Ready.Grants and covers every earlier round too. There is none if this server loses its leader.
func (c *Core) ReadIndex(round uint64) {
	switch c.role {
	case Leading:
		c.addRead(0, round)
	case Following:
		if l := c.follow.link; l != nil {
			c.send(l.id, Message{Kind: ReadRequest, Epoch: c.epoch, Seq: round})
		}
	case Looking:
	}
}

// addRead queues a round. The next Ready sends one ping for all new rounds, because only pongs to a
// ping that was sent after the request confirm it.
func (c *Core) addRead(from LinkID, round uint64) {
	reads, waiting, newest := c.lead.reads, 0, -1
	for i := range reads {
		if reads[i].link == from {
			waiting, newest = waiting+1, i
		}
	}
	if newest >= 0 {
		round = max(round, reads[newest].round)
		if reads[newest].seq == 0 || waiting >= readsMax {
			reads = slices.Delete(reads, newest, newest+1)
		}
	}
	c.lead.reads = append(reads, pendingRead{link: from, round: round})
}

// sendReads sends the ping that new rounds wait for. A leader that renews its epoch does not know yet whether another one has
// committed in the meantime (rule confirm-before-reading).
func (c *Core) sendReads() {
	n := len(c.lead.reads)
	if !c.lead.serving || c.lead.renewing || n == 0 || c.lead.reads[n-1].seq != 0 {
		return
	}
	c.ping()
	for i := n - 1; i >= 0 && c.lead.reads[i].seq == 0; i-- {
		c.lead.reads[i].seq, c.lead.reads[i].at = c.lead.pingSeq, max(c.committed, c.lead.acknowledged)
	}
	c.answerReads()
}

// confirmedSeq returns the newest ping that a quorum has answered. A server that has not accepted this epoch may have helped
// a later leader, so it does not count.
func (c *Core) confirmedSeq() uint64 {
	seq := c.lead.pingSeq
	for seq > 0 && !c.quorumOfLinks(true, func(l *link) bool { return l.stage >= promised && l.pongSeq >= seq }) {
		best := uint64(0)
		for _, l := range c.lead.links {
			if l.pongSeq < seq {
				best = max(best, l.pongSeq)
			}
		}
		seq = best
	}
	return seq
}

func (c *Core) answerReads() {
	if len(c.lead.reads) == 0 {
		return
	}
	seq := c.confirmedSeq()
	n := 0
	for _, r := range c.lead.reads {
		if r.seq == 0 || r.seq > seq {
			break
		}
		n++
		if r.link == 0 {
			c.ready.Grants = append(c.ready.Grants, Grant{Round: r.round, Zxid: r.at})
		} else {
			c.send(r.link, Message{Kind: ReadGrant, Epoch: c.epoch, Seq: r.round, Zxid: r.at})
		}
	}
	c.lead.reads = slices.Delete(c.lead.reads, 0, n)
}
