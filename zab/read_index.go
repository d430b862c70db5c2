package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// pendingRead is one server's round of reads: the reads that share one call of ReadIndex. It waits until a quorum
// confirms that this server still leads.
type pendingRead struct {
	link    LinkID    // the link of the server that asked; 0 means this server itself
	round   uint64    // as the asking server numbers it
	index   zxid.Zxid // the read index: what may have been committed when the ping was sent
	pingSeq uint64    // the ping that a quorum must answer; 0 before it is sent
}

// readsMax bounds the waiting rounds of one server. Beyond it, the newest waiting round is merged
// into the next one, so no round is refused or forgotten.
const readsMax = 64

// ReadIndex asks for a zxid such that reading a state that includes it is linearizable. The caller numbers rounds in
// ascending order, and reads that arrive together share one. The result appears in Ready.Grants and covers every
// earlier round too. There is no grant if this server loses its leader.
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

// onReadRequest grants a follower's round at once if the request itself confirms it, and otherwise queues it.
func (c *Core) onReadRequest(l *link, round uint64) {
	if !c.knowsReadIndex() || !c.confirmsOwnReads(l) {
		c.addRead(l.id, round)
		return
	}
	c.noteDeviation(deviation.ReadInPair)
	c.dropReads(l.id) // this grant covers them, and a follower expects its grants in order
	c.send(l.id, Message{Kind: ReadGrant, Epoch: c.epoch, Seq: round, Zxid: c.readIndex()})
}

// confirmsOwnReads reports whether l's server has accepted this leader's epoch, and forms a quorum with it. A read
// request from that follower then proves the same as a pong: the follower had promised no later epoch when its reads
// began (rule a-request-confirms). The request proves nothing about other servers' reads, which may have begun after it
// was sent.
func (c *Core) confirmsOwnReads(l *link) bool {
	return c.quorumOfLinks(func(other *link) bool { return other == l && l.stage >= promised })
}

// knowsReadIndex reports whether this leader's commit point covers all that earlier leaders have committed.
func (c *Core) knowsReadIndex() bool {
	if c.lead.renewing {
		return false // another leader may have committed in the meantime (rule confirm-before-reading)
	}
	return c.lead.serving
}

// readIndex returns the last record that any server may have committed, unless there is a later leader.
func (c *Core) readIndex() zxid.Zxid {
	return max(c.committed, c.lead.acknowledged)
}

// dropReads forgets the waiting rounds of a link.
func (c *Core) dropReads(id LinkID) {
	c.lead.reads = slices.DeleteFunc(c.lead.reads, func(r pendingRead) bool { return r.link == id })
}

// addRead queues a round. The next Ready sends one ping for all new rounds, because only pongs to a
// ping that was sent after the request confirm it.
func (c *Core) addRead(from LinkID, round uint64) {
	reads := c.lead.reads
	waiting := 0 // rounds of the same server
	newest := -1 // index of the last of them
	for i := range reads {
		if reads[i].link == from {
			waiting++
			newest = i
		}
	}
	if newest >= 0 {
		round = max(round, reads[newest].round)
		// A grant covers all earlier rounds, so the new round can replace the previous one. That delays nothing as long
		// as no ping has been sent for the previous round.
		if reads[newest].pingSeq == 0 || waiting >= readsMax {
			reads = slices.Delete(reads, newest, newest+1)
		}
	}
	c.lead.reads = append(reads, pendingRead{link: from, round: round})
}

// sendReads sends the ping that new rounds wait for, and gives them their index.
func (c *Core) sendReads() {
	if !c.knowsReadIndex() {
		return
	}
	// The new rounds are at the end.
	reads := c.lead.reads
	first := len(reads)
	for first > 0 && reads[first-1].pingSeq == 0 {
		first--
	}
	if first == len(reads) {
		return
	}
	c.ping()
	for i := first; i < len(reads); i++ {
		reads[i].pingSeq = c.lead.pingSeq
		reads[i].index = c.readIndex()
	}
	c.answerReads() // the leader may be a quorum by itself
}

// confirmedSeq returns the newest ping that a quorum has answered; 0 for none.
func (c *Core) confirmedSeq() uint64 {
	seq := c.lead.pingSeq
	for seq > 0 && !c.quorumAnswered(seq) {
		// Go back to the highest earlier ping that is some follower's latest answer.
		var older uint64
		for _, l := range c.lead.links {
			if l.pongSeq < seq {
				older = max(older, l.pongSeq)
			}
		}
		seq = older
	}
	return seq
}

// quorumAnswered reports whether a quorum has answered ping seq or a later one. A server that has not accepted this
// epoch may have helped a later leader, so it does not count.
func (c *Core) quorumAnswered(seq uint64) bool {
	return c.quorumOfLinks(func(l *link) bool { return l.stage >= promised && l.pongSeq >= seq })
}

// answerReads grants the rounds whose ping a quorum has answered.
func (c *Core) answerReads() {
	if len(c.lead.reads) == 0 {
		return
	}
	seq := c.confirmedSeq()
	n := 0
	for _, r := range c.lead.reads {
		if r.pingSeq == 0 || r.pingSeq > seq {
			break
		}
		n++
		if r.link == 0 {
			c.ready.Grants = append(c.ready.Grants, Grant{Round: r.round, Zxid: r.index})
		} else {
			c.send(r.link, Message{Kind: ReadGrant, Epoch: c.epoch, Seq: r.round, Zxid: r.index})
		}
	}
	c.lead.reads = slices.Delete(c.lead.reads, 0, n)
}
