package zab

import (
	"errors"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// cursor is the position of one transfer of records, from a leader to a follower or from a donor to its
// leader. The same cursor sends old records and new ones, so there is no switch from catching up to live
// traffic at which a record could be lost (rule one-cursor). The cursor is zero until its link reaches stage
// sendingSnapshot or a later one.
type cursor struct {
	// sent is where the other log ends once everything in flight has arrived. The next proposal continues there.
	sent zxid.Zxid

	// matched is the last record that the follower has acknowledged: its disk has this log up to there. Only this
	// position counts for a commit. It begins at 0 even if the logs share records, and matched <= sent.
	matched zxid.Zxid

	// commitSent is the last commit point sent. Proposals carry the commit point, so a Commit message is needed
	// only if no proposal has gone out since the commit point moved.
	commitSent zxid.Zxid

	limit     zxid.Zxid // the last record that a donor sends; 0 means no limit
	shortcut  zxid.Zxid // what Options.Shortcut returned when the cursor was opened
	reading   bool      // a LogRead for the records after cursor.sent is under way
	serveFrom zxid.Zxid // from stage upToDate on: what was committed when that stage began
	lag       lag       // how long the other server takes to acknowledge

	// window lists the proposals in flight, oldest first; windowBytes and windowCount are their sums. Nothing is
	// sent while either sum is at its limit in Options (rule bounded-window).
	window      []sentBatch
	windowBytes int
	windowCount int
}

// sentBatch describes the records of one proposal in flight.
type sentBatch struct {
	last  zxid.Zxid
	bytes int
	count int
}

// addToWindow notes that a proposal with these records is in flight.
func (cur *cursor) addToWindow(records []record.Record) {
	b := sentBatch{last: records[len(records)-1].Zxid, count: len(records)}
	for _, r := range records {
		b.bytes += len(r.Raw)
	}
	cur.sent = b.last
	cur.window = append(cur.window, b)
	cur.windowBytes += b.bytes
	cur.windowCount += b.count
}

// freeWindow removes the proposals that an acknowledgement of z covers.
func (cur *cursor) freeWindow(z zxid.Zxid) {
	n := 0
	for n < len(cur.window) && cur.window[n].last <= z {
		cur.windowBytes -= cur.window[n].bytes
		cur.windowCount -= cur.window[n].count
		n++
	}
	cur.window = slices.Delete(cur.window, 0, n)
}

// auditWindow checks the sums of the window, for Audit.
func (cur *cursor) auditWindow() error {
	var sum sentBatch
	for _, b := range cur.window {
		sum.bytes += b.bytes
		sum.count += b.count
	}
	if sum.bytes != cur.windowBytes || sum.count != cur.windowCount {
		return errors.New("the sums of the window are wrong")
	}
	return nil
}

// proposalBytesMax bounds the records of one message.
const proposalBytesMax = 1 << 20

// sendToFollowers sends what a leader has collected since the last Ready: the ping for new reads, and for each follower
// the records and the commit point that it lacks.
func (c *Core) sendToFollowers() {
	if len(c.lead.reads) > 0 {
		c.noteDeviation(deviation.ReadIndex)
	}
	c.sendReads()
	for _, l := range c.lead.links {
		if !l.hasCursor() {
			continue
		}
		c.sendProposals(l)
		c.acknowledgeTo(l)
		c.maybeSendCommit(l)
	}
}

// maybeSendCommit sends the commit point, unless a proposal has included it.
func (c *Core) maybeSendCommit(l *link) {
	if l.stage < streaming || l.sent == 0 {
		return // the follower has no record of this log to commit
	}
	if l.commitSent < c.committed {
		l.commitSent = c.committed
		c.send(l.id, Message{Kind: Commit, Epoch: c.epoch, Zxid: c.committed})
	}
}

// cursorEnd returns the last record that may be sent on l now. Observers get committed records only
// (rule observers-see-committed), and a donor sends its history to the leader only up to the agreed record. A voter
// that is being removed gets everything, because its removal needs a majority of the old voters too.
func (c *Core) cursorEnd(l *link) zxid.Zxid {
	if l.limit != 0 {
		return l.limit
	}
	if c.members.votes(l.peer) {
		return c.last
	}
	return c.committed
}

// sendProposals sends as many records as the window allows. It reads older records from the log on disk, so
// that a slow follower costs no memory (rule bounded-window).
func (c *Core) sendProposals(l *link) {
	if l.stage == sendingSnapshot {
		return // SnapshotSent will say where the records begin
	}
	if l.reading {
		return // LogRead will bring the next ones
	}
	end := c.cursorEnd(l)
	for l.sent < end && !c.windowFull(l) {
		bytesLeft := min(proposalBytesMax, c.opt.WindowBytes-l.windowBytes)
		if !c.tail.holds(l.sent) {
			l.reading = true
			c.ready.ReadLog = append(c.ready.ReadLog, LogRead{Link: l.id, After: l.sent, MaxBytes: bytesLeft})
			return
		}
		records := limitBytes(c.tail.between(l.sent, end), bytesLeft)
		if len(records) == 0 {
			return
		}
		c.sendRecords(l, records)
	}
}

func (c *Core) windowFull(l *link) bool {
	return l.windowBytes >= c.opt.WindowBytes || l.windowCount >= c.opt.WindowRecords
}

// LogRead answers Ready.ReadLog with the encoded records after the cursor of link id. An empty argument 'raw' means
// that the log no longer has those records. The link is then closed so that the follower starts over.
func (c *Core) LogRead(id LinkID, after zxid.Zxid, raw []byte) {
	l := c.link(id)
	if l == nil {
		return
	}
	if !l.reading || l.sent != after {
		return // the read was for an earlier cursor
	}
	l.reading = false
	records, err := record.DecodeAll(raw, nil)
	if err != nil || len(records) == 0 {
		c.closeLink(id)
		return
	}
	// Disk reads do not wait for pending writes. So the result may include records that a truncation has already
	// removed from this log, and their zxids can even be below the commit point (rule disk-reads-may-be-stale).
	end := c.cursorEnd(l)
	unwanted := func(r record.Record) bool { return r.Zxid > end || !c.has(r.Zxid) }
	if first := slices.IndexFunc(records, unwanted); first >= 0 {
		records = records[:first]
	}
	if len(records) > 0 {
		c.sendRecords(l, records)
	}
}

// sendRecords sends one proposal with the records that follow l's cursor, and advances the cursor.
func (c *Core) sendRecords(l *link, records []record.Record) {
	c.send(l.id, Message{Kind: Proposal, Epoch: c.epoch, Prev: l.sent, Commit: c.committed, Runs: runs(records)})
	l.commitSent = c.committed
	l.addToWindow(records)
}

// limitBytes returns the first records that fit into bytesMax. It keeps at least one, however large.
func limitBytes(records []record.Record, bytesMax int) []record.Record {
	bytes := 0
	for i := range records {
		bytes += len(records[i].Raw)
		if bytes > bytesMax && i > 0 {
			return records[:i]
		}
	}
	return records
}

// runs returns the bytes of the records, without a copy. Records that are adjacent in memory share one slice.
func runs(records []record.Record) [][]byte {
	var out [][]byte
	for i := range records {
		raw := records[i].Raw
		last := len(out) - 1
		if last >= 0 && adjacent(out[last], raw) {
			out[last] = out[last][:len(out[last])+len(raw)]
		} else {
			out = append(out, raw)
		}
	}
	return out
}

// adjacent reports whether b lies directly after a, in the spare capacity of a.
func adjacent(a, b []byte) bool {
	spare := a[len(a):cap(a)]
	return len(spare) >= len(b) && &spare[0] == &b[0]
}
