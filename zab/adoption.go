package zab

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// pull is one attempt of a leader to copy a follower's history. It is zero outside phase Pull.
type pull struct {
	donor     LinkID    // the link that the history comes from; 0 once it is closed
	donorLast zxid.Zxid // the pull is complete when the leader's log ends here, on disk too
}

// pullFrom copies the history of a follower that has more records than the leader (rule adopt-longer-history).
// The donor's log does not change in the meantime, because it promised this epoch.
func (c *Core) pullFrom(l *link) {
	c.enter(Pull)
	c.meet(deviation.Pull)
	c.lead.pull = pull{donor: l.id, donorLast: l.answer.Zxid}
	c.event(Event{Kind: HistoryAdopted, Server: l.peer, Zxid: l.answer.Zxid})
	c.send(l.id, Message{Kind: HistoryPull, Epoch: c.epoch, Zxid: c.last, Spans: slices.Clone(c.spans), Base: c.base})
}

// donate sends this server's history to the leader that it promised its epoch to
// (rule adopt-longer-history). That says nothing about the log with which the leader will lead: it may
// still replace this history by a more recent one.
func (c *Core) donate(l *link, m *Message) {
	if m.Epoch != c.epoch || c.epoch == 0 {
		return
	}
	c.openCursor(l, m.Spans, m.Zxid, m.Base)
	l.limit = c.last
}

func (c *Core) adopt(l *link, m *Message) {
	c.progress()
	switch m.Kind {
	case Truncate:
		c.meet(deviation.PullTruncation)
		if !c.truncateTo(m.Zxid) {
			c.refuse(l, lacksCommitted(m.Zxid))
		}
	case Proposal:
		if !c.appendProposal(m, c.lead.donorLast) {
			c.refuse(l, fmt.Sprintf("its history does not continue this log after %s", m.Prev))
		}
	default:
	}
}

// finishPull returns to discovery once the donor's history, or the part received before its link ended,
// is durable on this server. The leader counts the promises again, because the history may contain
// a configuration (rule judge-adopted-members).
func (c *Core) finishPull() {
	if c.last != c.lead.donorLast || c.durable != c.last {
		return
	}
	c.lead.pull = pull{}
	if !c.Blank() {
		c.lead.foundation = nil // another server has founded the cluster
	}
	c.enter(Discovery)
	c.evaluate()
}
