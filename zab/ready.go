package zab

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// PersistKind is the kind of a persist operation.
type PersistKind uint8

// The persist operations. The log writer executes them strictly in order and, after each sync,
// reports the last one that it covers.
const (
	PersistAppend   PersistKind = iota // append Records
	PersistTruncate                    // drop every record after Zxid (rule truncate-before-append)
	PersistPromise                     // Epoch promised to server To: both slots (rule two-copies-of-a-promise)
	PersistBarrier                     // nothing to write; it completes when all earlier operations are durable
	PersistMark                        // note that the configuration in record Zxid is committed, and its cluster
	PersistInstall                     // install the snapshot from Link (rule install-all-or-nothing)
)

// PersistOp is one piece of disk work.
type PersistOp struct {
	Seq       uint64
	Kind      PersistKind
	Records   []record.Record
	Zxid      zxid.Zxid // PersistAppend: of the last record
	Committed zxid.Zxid // PersistAppend: the commit point when it was made, a hint for recovery
	Epoch     zxid.Epoch
	To        zxid.ServerID
	Link      LinkID   // PersistPromise, PersistBarrier: the link that waits for it; 0 for none
	Cluster   [16]byte // PersistMark: the cluster of the configuration
}

// Outbound is one message to send on a link, in order with the link's others.
type Outbound struct {
	Link LinkID
	M    Message
}

// LogRead asks for up to MaxBytes of records after After, which are no longer in memory. The caller
// answers with Core.LogRead.
type LogRead struct {
	Link     LinkID
	After    zxid.Zxid
	MaxBytes int
}

// Grant answers ReadIndex for Round and all earlier rounds. Once this server has applied Zxid, a
// read sees everything that was committed when the round was requested.
type Grant struct {
	Round uint64
	Zxid  zxid.Zxid
}

// EventKind says what an Event reports.
type EventKind uint8

// The events, for logs, counters, the election and traces.
const (
	BecameLooking EventKind = iota
	BecameFollowing
	BecameLeading
	EpochChosen
	HistoryAdopted
	Established
	ServingStarted // leader: its epoch record is committed; follower: it is up to date
	LeaderFailed   // a leader gave up before it was established, or lost its quorum
	FollowFailed   // the leader's port did not answer
	SyncStarted
	LinkRefused
	MembersProposed // a configuration is in the log
	MembersChanged  // a configuration is committed
	LeadershipOffered
	RenewalStarted
	TableDiffers
	TableFollowed // the members change as the node table says
)

// Event reports something that an operator may want to know.
type Event struct {
	Kind   EventKind
	Server zxid.ServerID
	Epoch  zxid.Epoch
	Zxid   zxid.Zxid
	Count  int
	Detail string
}

// String describes the event for traces.
func (e *Event) String() string {
	what := [...]string{"looks for a leader", "follows", "wants to lead", "chose", "adopts the history of",
		"is established in", "serves clients in", "failed to lead", "could not follow", "synchronizes",
		"refused a link from", "has a new configuration in its log", "has a new configuration",
		"sees leadership offered to", "renews its epoch", "has another node table than",
		"brings the members in line with its node table"}[e.Kind]
	if e.Epoch != 0 && e.Kind != LeadershipOffered {
		what += fmt.Sprintf(" epoch %d", e.Epoch)
	}
	if e.Server != 0 && e.Kind != ServingStarted {
		what += fmt.Sprintf(" server %d", e.Server)
	}
	return what
}

// Ready lists everything that the caller must carry out. Its slices are valid until the next call of Ready.
type Ready struct {
	Persist []PersistOp
	Send    []Outbound
	Dial    zxid.ServerID // connect to this server's leader_port; 0 for none
	Close   []LinkID
	ReadLog []LogRead
	// SendSnapshot lists the links on which to send the newest snapshot.
	SendSnapshot []LinkID
	Deliver      []record.Record
	Grants       []Grant
	Events       []Event
}

// Ready returns the work that has accumulated since the last call.
func (c *Core) Ready() Ready {
	c.flushAppends()
	if c.role == Leading {
		c.pumpAll()
	} else if l := c.follow.link; l != nil && l.stage >= copying {
		c.pump(l)
	}
	r := c.ready
	c.ready, c.previous = c.previous.emptied(), r
	return r
}

// emptied returns r's buffers for reuse by another Ready.
func (r *Ready) emptied() Ready {
	return Ready{Persist: reuse.Emptied(r.Persist), Send: reuse.Emptied(r.Send), Close: reuse.Emptied(r.Close),
		ReadLog: reuse.Emptied(r.ReadLog), SendSnapshot: reuse.Emptied(r.SendSnapshot), Deliver: reuse.Emptied(r.Deliver),
		Grants: reuse.Emptied(r.Grants), Events: reuse.Emptied(r.Events)}
}

// persistQueue holds the operations that are under way.
type persistQueue struct {
	next uint64
	ops  []PersistOp
}

func (q *persistQueue) complete(seq uint64) (PersistOp, bool) {
	if len(q.ops) == 0 || q.ops[0].Seq > seq {
		return PersistOp{}, false
	}
	op := q.ops[0]
	q.ops[0] = PersistOp{} // or the array would keep its records alive
	q.ops = q.ops[1:]
	return op, true
}

// clamp is called when the log is truncated to z. Without it, the completion of an append that is
// still under way would count removed records as durable.
func (q *persistQueue) clamp(z zxid.Zxid) {
	for i := range q.ops {
		if q.ops[i].Kind == PersistAppend || q.ops[i].Kind == PersistTruncate {
			q.ops[i].Zxid = min(q.ops[i].Zxid, z)
		}
	}
}

func (c *Core) addPersist(op PersistOp) {
	if op.Kind != PersistAppend {
		c.flushAppends() // operations must stay in order
	}
	if len(c.persist.ops) == 0 {
		c.disk.since = c.now
	}
	c.persist.next++
	op.Seq = c.persist.next
	c.persist.ops = append(c.persist.ops, op)
	c.ready.Persist = append(c.ready.Persist, op)
}

// flushAppends turns the records that were added since the last Ready into one
// persist operation.
func (c *Core) flushAppends() {
	if records := c.appended; len(records) > 0 {
		if cap(c.spare) == 0 { // the next batch will probably be as long
			c.spare = make([]record.Record, 0, min(len(records), reuse.CapacityMax))
		}
		c.appended, c.spare = c.spare, nil
		c.addPersist(PersistOp{Kind: PersistAppend, Records: records, Committed: c.committed,
			Zxid: records[len(records)-1].Zxid})
	}
}

func (c *Core) send(id LinkID, m Message) {
	c.ready.Send = append(c.ready.Send, Outbound{id, m})
}

func (c *Core) closeLink(id LinkID) { c.ready.Close = append(c.ready.Close, id) }

func (c *Core) event(e Event) { c.ready.Events = append(c.ready.Events, e) }
