package zab

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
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
	Pull // leader only: copying the more recent history of a follower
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

	// accepted is the highest epoch that this server has promised, and promisedTo the leader that got the promise.
	// The server refuses lower epochs, and votes for no other leader in this one (rule one-promise-per-epoch). Both
	// fields change before the disk has the promise, but no message reports it until the disk does.
	accepted   zxid.Epoch
	promisedTo zxid.ServerID

	// promisedDirectory is the data directory of that leader. It is needed because two machines can run with the same
	// server number. The disk does not store it, so after a restart this server gives no further vote in the accepted
	// epoch.
	promisedDirectory Incarnation

	// Positions in the log: base <= delivered <= committed <= last, and durable <= last. durable may be on either
	// side of committed: a quorum can commit a record before this server's disk has it.
	base      zxid.Zxid // the log holds the records after this one; a snapshot has the others
	delivered zxid.Zxid // the last record handed to the caller to apply
	committed zxid.Zxid // the last record that this server knows to be committed
	last      zxid.Zxid // the last record, durable or not
	durable   zxid.Zxid // the last record on this server's disk; 0 while a snapshot is being installed

	// Each record carries a chain hash of the whole history up to it. A new record must continue lastChain, and that
	// check detects another history with the same zxids. deliveredChain is the hash at the last delivered record. It is
	// kept because the log may be truncated back to that record when the record itself is no longer in memory.
	lastChain      uint64
	deliveredChain uint64

	// spans is the epoch vector: each epoch of the history with its last counter, including those before base. Two
	// servers find their last common record from their epoch vectors alone (commonPoint).
	spans []record.Span

	tail    history    // the end of the log, in memory
	members membership // the configurations in the log, and the newest committed one
	backlog backlog    // what is delivered, but not applied yet

	// A new record waits in appended until the next Ready, which turns all waiting records into one persist operation.
	// The operation then stays in persist until the caller reports Persisted. unsynced is the size in bytes of the
	// records in both places.
	appended []record.Record
	persist  persistQueue
	unsynced int

	// firstMark is the persist operation that stores that the bootstrap is committed; 0 if this run has none.
	firstMark uint64

	// installing counts the snapshots that this server has accepted, and that its caller has not installed yet.
	// Nothing is delivered in that time, because the records would be applied to the old state.
	installing int

	ready Ready // the work for the caller that has accumulated since the last call of Ready

	// These buffers are reused, so that a write allocates as little as possible.
	previousReady Ready           // the last Ready, which the caller may use until it takes the next
	chunk         []byte          // empty; the leader encodes new records into its spare capacity
	spareAppended []record.Record // empty; the next value of appended
	decoded       []record.Record // the records of the proposal that is being appended

	// The state of the current role. The field of the other role is zero, and both are zero while the server is
	// Looking.
	lead   leadership
	follow followership

	// The remaining fields keep their values when the role changes.

	roundTrips map[zxid.ServerID]clock.Millis // as the caller has measured them; timeouts grow with them
	disk       diskWatch
	firstTick  clock.Millis  // when this server started, for Options.FoundAlone
	expected   zxid.ServerID // the server that was dialled before it was elected; see Expect

	divergence divergence

	// leadTimeouts counts the attempts to lead that found a quorum and then ran out of time, since the last one that
	// succeeded. Each of them doubles the time that the next attempt gets.
	leadTimeouts int

	// These fields are used to make the members match the node table (table.go).
	nextYieldAt    clock.Millis // earliest time to transfer leadership for a node table again
	membersAtStart []Member     // the members when this server was started; nil while it does not know them
	beganEmpty     bool         // this server had no configuration when it read its node table
}

// New returns the Core of a server that has recovered rec from its disk.
func New(o Options, rec Recovered) *Core {
	invariant.Assert(o.Random != nil && o.WindowRecords > 0, "zab: options of server %d are incomplete", o.Self)
	invariant.Assert(min(o.Timing.Ping, o.Timing.Disk, o.Timing.SyncLimit, o.Timing.InitLimit) > 0,
		"zab: the timing of server %d is incomplete; begin with DefaultTiming", o.Self)

	c := &Core{
		opt:            o,
		accepted:       max(rec.Accepted, rec.Last.Epoch()),
		promisedTo:     rec.PromisedTo,
		base:           rec.Base,
		delivered:      rec.Applied,
		committed:      rec.Applied,
		last:           rec.Last,
		durable:        rec.Last,
		lastChain:      rec.LastChain,
		deliveredChain: rec.AppliedChain,
		spans:          slices.Clone(rec.Spans),
	}
	c.tail.reset(rec.Applied)
	c.beganEmpty = rec.Committed == nil
	if rec.Committed != nil {
		c.members.learn(configAt{rec.CommittedAt, rec.Committed})
		if rec.Committed.Table == o.TableHash {
			// This configuration follows this server's node table, so the table was written for these members. Remember
			// them now: the members may have changed since, without this server or its table's file learning of it.
			c.membersAtStart = rec.Committed.Members
		}
	}
	if o.TableUnedited {
		c.membersAtStart = o.Table
	}
	for _, r := range rec.Tail {
		c.tail.append(r)
		c.noteConfiguration(r)
	}
	invariant.Assert(rec.Applied <= rec.Last && rec.Base <= rec.Applied,
		"zab: server %d recovered base %s, applied %s, last %s", o.Self, rec.Base, rec.Applied, rec.Last)
	return c
}

// Tick advances the clock and does what is due.
func (c *Core) Tick(now clock.Millis) {
	if gap := now - c.now; gap > clock.PauseMax {
		c.discountPause(gap)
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

// Step handles a message received on a link. It drops messages from links that are no longer in use.
func (c *Core) Step(id LinkID, m *Message) {
	l := c.link(id)
	if l == nil {
		return
	}
	if c.role == Leading {
		c.noteFollowerActivity(l, m)
		c.stepLeader(l, m)
		return
	}
	c.noteLeaderActivity(l, m)
	c.stepFollower(l, m)
}

// link returns a link that is in use, or nil.
func (c *Core) link(id LinkID) *link {
	if l := c.follow.link; l != nil && l.id == id {
		return l
	}
	return c.lead.link(id)
}

// inEpoch reports whether this server is in an epoch, and m belongs to it.
func (c *Core) inEpoch(m *Message) bool { return c.epoch != 0 && m.Epoch == c.epoch }

// LinkUp reports a new replication link to peer, which the handshake has identified.
func (c *Core) LinkUp(id LinkID, peer zxid.ServerID, inc Incarnation) {
	l := &link{id: id, peer: peer, incarnation: inc, lastReceivedAt: c.now}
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

// Blank reports whether this server has no history and belongs to no cluster.
func (c *Core) Blank() bool { return c.last == 0 && c.members.newest() == nil }
