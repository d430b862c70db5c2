package zab

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// LinkID names one replication connection, accepted or dialled. The caller never reuses a number,
// so the core can recognise and drop messages of an older connection.
type LinkID uint64

// Role is what a server is doing.
type Role uint8

// The roles.
const (
	Looking Role = iota
	Following
	Leading
)

// Phase is the protocol phase that a leader or follower is in.
type Phase uint8

// The phases, in order.
const (
	NoPhase Phase = iota
	Discovery
	Pull // leader only: adopting a promiser's history
	Synchronization
	Broadcast
)

// String returns the phase's name in ZooKeeper's zabstate.
func (p Phase) String() string {
	switch p {
	case NoPhase:
		return ""
	case Discovery, Pull:
		return "discovery"
	case Synchronization:
		return "synchronization"
	case Broadcast:
		return "broadcast"
	}
	return "unknown"
}

// Core is one server's part in the broadcast. It is not safe for concurrent use.
type Core struct {
	opt Options
	now clock.Millis

	role   Role
	phase  Phase
	leader zxid.ServerID // the server that this one follows, or itself
	epoch  zxid.Epoch    // the leader's epoch; 0 until this server chose it or was offered it

	accepted   zxid.Epoch
	promisedTo zxid.ServerID

	// The log: base <= delivered <= committed <= last, and durable <= last. A delivered record need
	// not be durable on this server: a majority has it.
	base      zxid.Zxid
	last      zxid.Zxid
	lastChain uint64
	durable   zxid.Zxid
	committed zxid.Zxid
	delivered zxid.Zxid
	// deliveredChain is the chain at delivered.
	deliveredChain uint64
	spans          []record.Span
	tail           history
	members        membership
	backlog        backlog

	chunk      []byte // empty; the leader encodes new records into its spare capacity
	appended   []record.Record
	persist    persistQueue
	unsynced   int // bytes of records that this server's disk does not have yet
	installing int // snapshots that are being installed
	ready      Ready
	// Reused buffers: the previous Ready, records that are durable, and the records of one proposal.
	previous Ready
	spare    []record.Record
	decoded  []record.Record

	lead      leadership
	follow    followership
	yieldNext clock.Millis // earliest time of the next yieldToTable
	started   []Member     // the members when this server was started; nil while it does not know them

	firstTick  clock.Millis
	roundTrips map[zxid.ServerID]clock.Millis
	disk       diskWatch
	timeouts   int           // attempts to lead that ran out of time after some progress, since the last that succeeded
	expected   zxid.ServerID // the server that was dialled before it was elected
}

// New returns the Core of a server that has recovered rec from its disk.
func New(o Options, rec Recovered) *Core {
	invariant.Hold(o.Random != nil && o.Timing.Ping > 0 && o.WindowRecords > 0,
		"zab: options of server %d are incomplete", o.Self)
	t, usual := &o.Timing, DefaultTiming() // programs for earlier releases do not set these
	t.Disk, t.SyncLimit, t.InitLimit = cmp.Or(t.Disk, usual.Disk), cmp.Or(t.SyncLimit, usual.SyncLimit), cmp.Or(t.InitLimit, usual.InitLimit)
	c := &Core{opt: o, accepted: max(rec.Accepted, rec.Last.Epoch()), promisedTo: rec.PromisedTo,
		base: rec.Base, last: rec.Last, lastChain: rec.LastChain, durable: rec.Last,
		committed: rec.Applied, delivered: rec.Applied, deliveredChain: rec.AppliedChain,
		spans: slices.Clone(rec.Spans)}
	c.tail.reset(rec.Applied)
	if rec.Committed != nil {
		c.members.learn(configAt{rec.CommittedAt, rec.Committed})
		if rec.Committed.Table == o.TableHash { // it may have missed later changes of the members and of its file
			c.started = rec.Committed.Members
		}
	}
	for _, r := range rec.Tail {
		c.tail.append(r)
		c.noteConfiguration(r)
	}
	invariant.Hold(rec.Applied <= rec.Last && rec.Base <= rec.Applied,
		"zab: server %d recovered base %s, applied %s, last %s", o.Self, rec.Base, rec.Applied, rec.Last)
	return c
}

// Tick advances the clock and does what is due.
func (c *Core) Tick(now clock.Millis) {
	if gap := now - c.now; gap > clock.PauseMax {
		c.slept(gap)
	}
	c.now = now
	if c.firstTick == 0 {
		c.firstTick = now
	}
	switch c.role {
	case Looking:
	case Leading:
		c.tickLeader()
	case Following:
		c.tickFollower()
	}
}

// Step handles a message received on a link. It drops messages of links that are no longer in use.
func (c *Core) Step(id LinkID, m *Message) {
	l := c.link(id)
	switch {
	case l == nil:
	case c.role == Leading:
		c.hearFollower(l, m)
		c.stepLeader(l, m)
	default:
		c.hearLeader(l, m)
		c.stepFollower(l, m)
	}
}

// LinkUp reports a new replication link to peer, which the handshake has identified.
func (c *Core) LinkUp(id LinkID, peer zxid.ServerID, inc Incarnation) {
	l := &link{id: id, peer: peer, incarnation: inc, heard: c.now}
	switch c.role {
	case Leading:
		c.acceptLink(l)
	case Following:
		c.linkToLeader(l)
	case Looking:
		// The other server believes that this one leads. Say goodbye, or it would dial again.
		c.send(id, Message{Kind: Goodbye})
		c.closeLink(id)
	}
}

// LinkDown reports that a link has ended.
func (c *Core) LinkDown(id LinkID) {
	switch c.role {
	case Looking:
	case Leading:
		c.dropLink(id)
	case Following:
		if l := c.follow.link; l != nil && l.id == id {
			c.redial()
		}
	}
}

// Persisted reports that persist operation seq and all earlier ones are durable.
func (c *Core) Persisted(seq uint64) {
	for {
		op, ok := c.persist.complete(seq)
		if !ok {
			break
		}
		c.diskMoved()
		c.persisted(op)
	}
	c.afterDurable()
}

func (c *Core) persisted(op PersistOp) {
	switch op.Kind {
	case PersistAppend:
		c.durable = op.Zxid
		for i := range op.Records {
			c.unsynced -= len(op.Records[i].Raw)
		}
		c.spare = reuse.Emptied(op.Records)
	case PersistTruncate:
		c.durable = op.Zxid
	case PersistInstall:
		c.durable = op.Zxid
		c.installing--
		if c.role == Following && c.link(op.Link) != nil {
			c.checkServing()
		}
	case PersistPromise, PersistBarrier:
		if c.role == Leading && op.Epoch == c.epoch {
			c.promiseDurable()
		}
		if op.Seq == c.follow.answerAfter {
			c.answerEpoch(c.follow.link)
		}
	case PersistMark:
	}
}

// afterDurable sends the messages that waited for the disk, and delivers committed records.
func (c *Core) afterDurable() {
	switch c.role {
	case Leading:
		c.advanceCommit()
		if c.phase == Pull {
			if c.lead.donor != 0 {
				c.send(c.lead.donor, Message{Kind: Acknowledge, Epoch: c.epoch, Zxid: c.durable})
			}
			c.finishPull()
		}
	case Following:
		c.acknowledge()
		c.commitInPair()
	case Looking:
	}
	c.deliver()
}

// appendRecord adds r to the log: in memory now, on disk with the next Ready.
func (c *Core) appendRecord(r record.Record) {
	if !r.Zxid.Follows(c.last) {
		// Called only on failure, so that the hot path allocates no arguments.
		invariant.Hold(false, "zab: server %d: record %s does not follow %s", c.opt.Self, r.Zxid, c.last)
	}
	c.tail.append(r)
	c.appended = append(c.appended, r)
	c.unsynced += len(r.Raw)
	c.last, c.lastChain = r.Zxid, r.Chain
	c.spans = record.ExtendSpans(c.spans, r.Zxid)
	if r.Kind != record.Transaction {
		c.noteConfiguration(r)
	}
}

// noteConfiguration remembers the configuration that r carries, if any.
func (c *Core) noteConfiguration(r record.Record) {
	if r.Kind == record.Transaction || len(r.Body()) == 0 {
		return
	}
	cfg, err := DecodeConfiguration(r.Body())
	invariant.Hold(err == nil, "zab: record %s: %v", r.Zxid, err)
	c.members.appended(configAt{r.Zxid, cfg})
	c.event(Event{Kind: MembersProposed, Zxid: r.Zxid})
}

// setCommitted moves the commit point and notes a configuration it passes.
func (c *Core) setCommitted(z zxid.Zxid) {
	invariant.Hold(z >= c.committed && z <= c.last, "zab: server %d: commit %s, was %s, last %s", c.opt.Self, z,
		c.committed, c.last)
	c.committed = z
	if p, ok := c.members.commit(z); ok {
		c.addPersist(PersistOp{Kind: PersistMark, Zxid: p.at, Cluster: p.c.Cluster})
		c.event(Event{Kind: MembersChanged, Zxid: p.at, Count: len(p.c.Members)})
	}
}

// deliver hands committed records to the caller. It does not wait for this server's own disk: a
// majority has the records, and after a crash this server gets them from its leader again. It waits
// while a snapshot is being installed.
func (c *Core) deliver() {
	if c.committed > c.delivered && c.installing == 0 {
		records := c.tail.between(c.delivered, c.committed)
		c.ready.Deliver = append(c.ready.Deliver, records...)
		c.delivered, c.deliveredChain = c.committed, records[len(records)-1].Chain
		c.checkServing()
	}
	// Keep records in memory until they are durable: followers get trimmed records from the log.
	c.tail.trim(min(c.delivered, c.durable), c.opt.HistoryBytes)
}

// Blank reports whether this server has no history and belongs to no cluster.
func (c *Core) Blank() bool { return c.last == 0 && c.members.newest() == nil }

// bound reports whether cfg counts this server's own vote.
func (c *Core) bound(cfg *Configuration) bool { return cfg.binds(c.opt.Self, c.opt.Incarnation) }
