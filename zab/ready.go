package zab

import (
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Outbound is one message to send on a link, in order with the link's others.
type Outbound struct {
	Link LinkID
	M    Message
}

// LogRead asks for records that are no longer in memory: those that follow the zxid in the field After, up to a size of
// MaxBytes. The caller answers with Core.LogRead.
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
	Detail string // for people to read
	// Snapshot says, for SyncStarted, that the follower needs a snapshot.
	Snapshot bool
}

var eventVerbs = [...]string{
	BecameLooking:     "looks for a leader",
	BecameFollowing:   "follows",
	BecameLeading:     "wants to lead",
	EpochChosen:       "chose",
	HistoryAdopted:    "adopts the history of",
	Established:       "is established in",
	ServingStarted:    "serves clients in",
	LeaderFailed:      "failed to lead",
	FollowFailed:      "could not follow",
	SyncStarted:       "synchronizes",
	LinkRefused:       "refused a link from",
	MembersProposed:   "has a new configuration in its log",
	MembersChanged:    "has a new configuration",
	LeadershipOffered: "sees leadership offered to",
	RenewalStarted:    "renews its epoch",
	TableDiffers:      "has another node table than",
	TableFollowed:     "brings the members in line with its node table",
}

// String describes the event for traces.
func (e *Event) String() string {
	what := eventVerbs[e.Kind]
	if e.Epoch != 0 && e.Kind != LeadershipOffered {
		what += fmt.Sprintf(" epoch %d", e.Epoch)
	}
	if e.Server != 0 && e.Kind != ServingStarted {
		what += fmt.Sprintf(" server %d", e.Server)
	}
	return what
}

// Ready lists everything that the caller must do. Its slices are valid until the next call of Ready.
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

// emptied returns r's buffers for reuse by another Ready.
func (r *Ready) emptied() Ready {
	return Ready{
		Persist:      reuse.Emptied(r.Persist),
		Send:         reuse.Emptied(r.Send),
		Close:        reuse.Emptied(r.Close),
		ReadLog:      reuse.Emptied(r.ReadLog),
		SendSnapshot: reuse.Emptied(r.SendSnapshot),
		Deliver:      reuse.EmptiedBatch(r.Deliver),
		Grants:       reuse.Emptied(r.Grants),
		Events:       reuse.Emptied(r.Events),
	}
}

// Ready returns the work that has accumulated since the last call. Records are written and sent only here, so that
// all that were proposed since the last call form one batch.
func (c *Core) Ready() Ready {
	c.flushAppends()
	if c.role == Leading {
		c.sendToFollowers()
	} else if l := c.follow.link; l != nil && l.hasCursor() {
		c.sendProposals(l) // this follower is a donor
	}
	r := c.ready
	c.ready = c.previousReady.emptied()
	c.previousReady = r
	return r
}

func (c *Core) send(id LinkID, m Message) {
	c.ready.Send = append(c.ready.Send, Outbound{id, m})
}

func (c *Core) closeLink(id LinkID) { c.ready.Close = append(c.ready.Close, id) }

func (c *Core) event(e Event) { c.ready.Events = append(c.ready.Events, e) }
