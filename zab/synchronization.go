package zab

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Phase 2, synchronization: the established leader brings each follower to its own history, which now ends with the
// epoch record. The phase ends when that record is committed (advanceCommit). A follower that connects later goes
// through the same steps while the leader is in phase Broadcast.

// establish appends the epoch record and starts to synchronize the followers that have answered.
func (c *Core) establish() {
	if c.lead.bootstrapConfig == nil && !c.hasVote() {
		c.becomeLooking("the adopted history removes this server from the voters")
		return
	}
	var body []byte // empty, except in the first epoch record of a cluster
	if c.lead.bootstrapConfig != nil {
		body = AppendConfiguration(nil, c.lead.bootstrapConfig)
		c.noteDeviation(deviation.Founding)
	}
	if c.members.pending() {
		c.noteDeviation(deviation.InheritedChange)
	}
	c.enter(Synchronization)
	c.lead.bootstrapConfig = nil

	// From now on, the leader steps down unless a quorum has answered recently. The promises count as replies.
	for _, l := range c.lead.links {
		if l.stage == promised && l.reply.Vote {
			c.lead.lastReplyAt[l.incarnation] = c.now
		}
	}

	c.propose(zxid.New(c.epoch, 0), record.Epoch, func(dst []byte) []byte { return append(dst, body...) })
	c.noteDeviation(deviation.EpochRecord)
	c.noteNewestMembers()
	c.extendDeadline()

	servers := 1 // the leader
	for _, l := range c.lead.links {
		if l.stage == promised {
			servers++
			c.startSync(l)
		}
	}
	c.event(Event{Kind: Established, Epoch: c.epoch, Zxid: c.last, Count: servers})
}

// syncMode is how one server's log is brought in line with another's.
type syncMode uint8

const (
	syncDiff     syncMode = iota // it is a prefix of the other, and gets the missing records
	syncTruncate                 // it first drops the records that the other does not have
	syncSnapshot                 // a snapshot replaces it
)

// String returns ZooKeeper's word for the mode.
func (m syncMode) String() string {
	return [...]string{syncDiff: "DIFF", syncTruncate: "TRUNC", syncSnapshot: "SNAP"}[m]
}

// startSync begins to send the leader's history to l's server, whose AckEpoch describes its log.
func (c *Core) startSync(l *link) {
	mode := c.openCursor(l, &l.reply)
	switch mode {
	case syncSnapshot:
		c.noteDeviation(deviation.Snapshot)
	case syncTruncate:
		c.noteDeviation(deviation.Truncation)
	case syncDiff:
	}
	if !c.members.votes(l.peer) {
		c.noteDeviation(deviation.Observer)
	}
	c.event(Event{Kind: SyncStarted, Server: l.peer, Zxid: l.sent, Detail: mode.String(), Snapshot: mode == syncSnapshot})
}

// openCursor places l's cursor after the last record that this log shares with the other one, which an ack_epoch
// or a history_pull describes. From there, sendProposals sends the records.
func (c *Core) openCursor(l *link, other *Message) syncMode {
	l.cursor = cursor{}
	last := other.Zxid
	common, ok := c.resumePoint(other.Spans, other.Base)
	// Installing a snapshot erases the other server's log, which an operator may need to undo a mistake. So
	// Options.Shortcut applies only if that log is empty or cannot be continued.
	if c.opt.Shortcut != nil && (!ok || last == 0) {
		l.shortcut = c.opt.Shortcut(l.peer, 0)
	}
	if !ok || l.shortcut > 0 {
		l.stage = sendingSnapshot
		c.ready.SendSnapshot = append(c.ready.SendSnapshot, l.id)
		return syncSnapshot
	}
	l.stage = streaming
	l.sent = common
	mode := syncDiff
	if last != common {
		c.send(l.id, Message{Kind: Truncate, Epoch: c.epoch, Zxid: common})
		mode = syncTruncate
	}
	// An empty proposal tells the other server that its log is now a prefix of this one. It also makes that server repeat
	// an acknowledgment that was lost with an earlier link, even if there are no records to send.
	// If the chain hash of the last common record is no longer in memory, there are records to send, and the
	// first of them serves the same purpose.
	if chain, inMemory := c.chainAt(common); inMemory {
		c.send(l.id, Message{Kind: Proposal, Epoch: c.epoch, Prev: common, Chain: chain, Commit: c.committed})
	}
	return mode
}

// resumePoint returns the last record that this log shares with another one. It returns false if the other log cannot
// continue from there, and needs a snapshot.
func (c *Core) resumePoint(spans []record.Span, base zxid.Zxid) (zxid.Zxid, bool) {
	common, shared := commonPoint(spans, c.spans)
	if !shared {
		// The other log must start over, so both must reach back to the beginning of history.
		return 0, c.base == 0 && base == 0
	}
	if common < c.base {
		return 0, false // this log no longer has all the records that the other lacks
	}
	if common < base {
		return 0, false // the other log cannot be truncated that far
	}
	return common, true
}

// commonPoint computes the last record that two histories share from their epoch vectors
// (rule compare-epochs-not-zxids). It looks for the newest epoch that both have. Only one leader wrote that epoch, so
// the histories are equal up to the lower of their two last counters in it. It returns 0, false if they share no epoch.
func commonPoint(a, b []record.Span) (zxid.Zxid, bool) {
	i := len(a) - 1
	j := len(b) - 1
	for i >= 0 && j >= 0 {
		switch {
		case a[i].Epoch > b[j].Epoch:
			i--
		case a[i].Epoch < b[j].Epoch:
			j--
		default:
			return zxid.New(a[i].Epoch, min(a[i].Last, b[j].Last)), true
		}
	}
	return 0, false
}

// onTruncate drops this follower's records that its leader does not have.
func (c *Core) onTruncate(l *link, m *Message) {
	if !c.inEpoch(m) {
		return
	}
	c.enter(Synchronization)
	c.truncateFor(l, m.Zxid)
}

// truncateFor drops the records after z, as l's server has asked, unless some of them are committed.
func (c *Core) truncateFor(l *link, z zxid.Zxid) {
	switch {
	case c.canTruncateTo(z):
		c.truncateTo(z)
	case z < c.delivered:
		c.refuseTruncation(l, z)
	default:
		c.endLink(l, fmt.Sprintf("asks to keep the records up to %s, which is not in the log", z))
	}
}

// upToDateLag is how many records a follower may lag when the leader declares it up to date. The follower applies those
// records before it serves clients (rule catch-up-before-serving).
const upToDateLag = 2000

// maybeUpToDate tells a follower that it may serve clients, once it has nearly caught up.
func (c *Core) maybeUpToDate(l *link) {
	if c.phase != Broadcast {
		return
	}
	if !l.hasCursor() || l.stage == upToDate {
		return
	}
	if l.matched < zxid.New(c.epoch, 0) {
		return // it has not acknowledged the epoch record
	}
	if c.committed > l.matched+upToDateLag {
		return
	}
	if c.opt.MayServe != nil && !c.opt.MayServe(l.format) {
		return
	}
	l.stage = upToDate
	l.serveFrom = c.committed
	c.send(l.id, Message{Kind: UpToDate, Epoch: c.epoch, Zxid: c.committed})
	c.bindNewDirectory(l)
}

// onUpToDate ends this follower's synchronization. It serves clients once it has delivered m.Zxid.
func (c *Core) onUpToDate(l *link, m *Message) {
	if c.epoch == 0 {
		return
	}
	c.follow.upToDate = true
	c.follow.serveFrom = m.Zxid
	c.enter(Broadcast)
	c.learnCommit(l, m.Zxid)
	c.checkServing()
}
