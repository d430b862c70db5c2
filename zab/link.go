package zab

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/deviation"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// link is one replication connection: a leader has one per follower, a follower has one to its leader.
// Its own fields last as long as the connection. The values inside it are replaced as a whole.
type link struct {
	introduction
	exchange

	id          LinkID
	peer        zxid.ServerID
	incarnation Incarnation
	heard       clock.Millis // when the last bytes arrived
	pongSeq     uint64       // the newest ping that the follower has answered
}

// introduction is what a follower has said about itself in its latest follower_info.
type introduction struct {
	accepted zxid.Epoch // the highest epoch that it has claimed, here or later; it may not be durable, and only raises the next epoch
	blank    bool       // it had no history and no cluster
	table    uint64     // the hash of the node table that it was started with
}

// exchange is what has happened on a link since the latest offer of an epoch. Both ends replace it with
// every offer, and the leader also when it abandons its epoch.
type exchange struct {
	cursor

	stage  stage
	offer  uint64  // from stage asked on: Seq of the new_epoch message
	answer Message // from stage promised on: the ack_epoch message, which describes the follower's log at that time

	// leaderHas is the last record that the leader has acknowledged to the follower. It is on the leader's disk. If
	// it is of the current epoch, the two servers are a quorum for it (rule a-pair-commits).
	leaderHas zxid.Zxid
}

// cursor is the position of one transfer of records, from a leader to a follower or from a donor to its
// leader. It is zero before stage copying.
type cursor struct {
	sent       zxid.Zxid // the other log ends here once it has everything that is on the way
	matched    zxid.Zxid // the follower has reported that its disk has this log up to here
	commitSent zxid.Zxid // the last commit point sent
	limit      zxid.Zxid // donor: the last record to send; 0 for no limit
	reading    bool      // a LogRead for the records after sent is under way
	serveFrom  zxid.Zxid // from stage upToDate on: what was committed when that stage began
	lag        lag       // of the acknowledgements

	// The proposals that are not acknowledged yet, and their sums.
	window      []sentBatch
	windowBytes int
	windowCount int
}

// stage is how far a leader has synchronized a follower. These functions change it, and no others:
//
//	onFollowerInfo    any stage   -> introduced  the follower says who it is, and what it has accepted
//	offerEpoch        introduced  -> asked       this leader's own promise is durable
//	onAckEpoch        asked       -> promised    the follower answers this offer, not an earlier one
//	openCursor        promised    -> streaming   the leader is established
//	                              -> copying     the same, but the log does not reach back far enough
//	SnapshotSent      copying     -> streaming
//	maybeUpToDate     streaming   -> upToDate    the follower has nearly everything that is committed
//	abandonEpoch      later stages -> introduced  another epoch is needed
//	                  any stage   -> connected   the same, in a renewal: the follower introduces itself again
//
// Before promised, the leader sends no records, so the answer describes the follower's log as it is. A
// follower's own link has a stage only while the follower sends its history to the leader (donate).
type stage uint8

const (
	connected  stage = iota // waiting for follower_info
	introduced              // follower_info received
	asked                   // new_epoch sent, waiting for ack_epoch
	promised                // ack_epoch received
	copying                 // sending a snapshot
	streaming               // sending records
	upToDate                // sending records, and the follower may serve clients
)

// sentBatch describes the records of one proposal in flight.
type sentBatch struct {
	last  zxid.Zxid
	bytes int
	count int
}

// proposalBytesMax bounds the records of one message.
const proposalBytesMax = 1 << 20

// link returns a link that is in use, or nil.
func (c *Core) link(id LinkID) *link {
	if l := c.follow.link; l != nil && l.id == id {
		return l
	}
	return c.lead.link(id)
}

func (c *Core) pumpAll() {
	if len(c.lead.reads) > 0 {
		c.meet(deviation.ReadIndex)
	}
	c.sendReads()
	for _, l := range c.lead.links {
		if l.stage >= copying {
			c.pump(l)
			c.acknowledgeTo(l)
		}
		if l.stage >= streaming && l.commitSent < c.committed && l.sent > 0 {
			l.commitSent = c.committed
			c.send(l.id, Message{Kind: Commit, Epoch: c.epoch, Zxid: c.committed})
		}
	}
}

// cursorEnd returns the last record that may be sent on l now. Observers get committed records only
// (rule observers-see-committed), and a leader that adopts a history gets it up to the agreed record. A
// voter that is being removed gets everything, because its removal needs a majority of the old voters too.
func (c *Core) cursorEnd(l *link) zxid.Zxid {
	if l.limit != 0 {
		return l.limit
	}
	if c.members.votes(l.peer) {
		return c.last
	}
	return c.committed
}

// pump sends as many records as the window allows. It reads older records from the log on disk, so
// that a slow follower costs no memory (rule bounded-window).
func (c *Core) pump(l *link) {
	if l.stage == copying {
		return
	}
	end := c.cursorEnd(l)
	for !l.reading && l.sent < end && l.windowBytes < c.opt.WindowBytes && l.windowCount < c.opt.WindowRecords {
		room := min(proposalBytesMax, c.opt.WindowBytes-l.windowBytes)
		if !c.tail.holds(l.sent) {
			l.reading = true
			c.ready.ReadLog = append(c.ready.ReadLog, LogRead{Link: l.id, After: l.sent, MaxBytes: room})
			return
		}
		records := c.tail.between(l.sent, end)
		bytes := 0
		for i, r := range records {
			if bytes += len(r.Raw); bytes > room && i > 0 {
				records = records[:i]
				break
			}
		}
		if len(records) == 0 {
			return
		}
		c.sendRecords(l, records)
	}
}

func (c *Core) sendRecords(l *link, records []record.Record) {
	b := sentBatch{last: records[len(records)-1].Zxid, count: len(records)}
	for _, r := range records {
		b.bytes += len(r.Raw)
	}
	c.send(l.id, Message{Kind: Proposal, Epoch: c.epoch, Prev: l.sent, Commit: c.committed, Runs: runs(records, nil)})
	l.sent, l.commitSent = b.last, c.committed
	l.window = append(l.window, b)
	l.windowBytes += b.bytes
	l.windowCount += b.count
}

// acked removes the proposals that z covers from the window.
func (l *link) acked(z zxid.Zxid) {
	n := 0
	for n < len(l.window) && l.window[n].last <= z {
		l.windowBytes -= l.window[n].bytes
		l.windowCount -= l.window[n].count
		n++
	}
	if n > 0 {
		l.window = l.window[:copy(l.window, l.window[n:])]
	}
}

// LogRead answers Ready.ReadLog with the encoded records after the cursor of link id. If there are
// none, the log no longer has the records, and the link is closed so that the follower starts over.
func (c *Core) LogRead(id LinkID, after zxid.Zxid, raw []byte) {
	l := c.link(id)
	if l == nil || !l.reading || l.sent != after {
		return
	}
	l.reading = false
	records, err := record.DecodeAll(raw, nil)
	if err != nil || len(records) == 0 {
		c.closeLink(id)
		return
	}
	end := c.cursorEnd(l)
	for len(records) > 0 && records[len(records)-1].Zxid > end {
		records = records[:len(records)-1]
	}
	if len(records) > 0 {
		c.sendRecords(l, records)
	}
}

// Rebased reports that the oldest records were removed and the log now begins after z.
func (c *Core) Rebased(z zxid.Zxid) {
	if z > c.base && z <= c.delivered {
		c.base = z
	}
}
