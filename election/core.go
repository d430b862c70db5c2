package election

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/invariant"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Options do not change while a Core runs. No duration may be zero; DefaultTiming sets them all.
type Options struct {
	Self     zxid.ServerID
	Timing   Timing
	Priority uint8 // is sent in heartbeats; it does not change the rank
	Random   *rand.Rand
}

// Timing holds the waits of the election, in milliseconds. They grow with the distance between the servers.
type Timing struct {
	Heartbeat   clock.Millis // the time between heartbeats to every other server
	LinkTimeout clock.Millis // a link is down after this long without a heartbeat
	Settle      clock.Millis // how long a candidate with a quorum waits for the other replies
	Standby     clock.Millis // a server that vetoed must win within this time, or the veto counts as unused
	PenaltyMin  clock.Millis // first wait after failing to get established as leader
	PenaltyMax  clock.Millis // longest such wait
	BackoffMax  clock.Millis // longest wait between two candidacies
}

// DefaultTiming suits servers at any distance.
func DefaultTiming() Timing {
	return Timing{
		Heartbeat:   50,
		LinkTimeout: 300,
		Settle:      60,
		Standby:     300,
		PenaltyMin:  1000,
		PenaltyMax:  30_000,
		BackoffMax:  5000,
	}
}

// Local is the server's own state. The caller keeps it up to date with SetLocal.
type Local struct {
	Role        Role
	Last        zxid.Zxid     // last durable record
	Leader      zxid.ServerID // the server that this one follows, or itself; 0 for none
	LeaderEpoch zxid.Epoch    // 0 until Leader has chosen its epoch
	Established bool          // Leader has a quorum's promises
	Live        bool          // this server has contact with Leader

	// Eligible says that this server may lead: it is a voter, it has recovered, and its storage is healthy. In
	// addition, the cluster must recognize the server's data directory as that of a voter, unless the server is Blank
	// and the cluster has never run.
	Eligible bool
	// Blank says that the log is empty, and that this server belongs to no cluster yet.
	Blank bool
	// Full says that the disk cannot store more records, because it is full or stuck.
	Full bool
	// Closed says that the settings forbid this server to serve clients. It may vote and lead all the same.
	Closed bool

	// Electorates are the sets of voters. A winner needs a quorum in each of them.
	Electorates [][]quorum.Voter
	// Peers are all other servers of the node table, including observers.
	Peers []zxid.ServerID
}

// differsForPeers reports whether the others should learn of the change from the old state to l before the next
// heartbeat is due.
func (l *Local) differsForPeers(old *Local) bool {
	if l.Role != old.Role || l.Leader != old.Leader {
		return true
	}
	if l.Live != old.Live || l.Established != old.Established {
		return true
	}
	return l.Eligible != old.Eligible || l.Full != old.Full || l.Closed != old.Closed
}

// Suggestion is what the election advises the server to do.
type Suggestion struct {
	Lead   bool          // the server should lead
	Follow zxid.ServerID // the server to follow, if Lead is false
	// Reason explains the suggestion to a person.
	Reason     string
	Supporters int // if Lead is set: the number of servers that voted for this one, including itself
}

// Outbound is one message to one peer.
type Outbound struct {
	To zxid.ServerID
	M  Message
}

// Ready lists what the caller must do. It is valid until the next call.
type Ready struct {
	Send       []Outbound
	Suggestion *Suggestion
	// Expected is a server that will probably win soon; 0 for none.
	Expected zxid.ServerID
}

// Core is one server's side of the election. It is not safe for concurrent use.
type Core struct {
	opt     Options
	now     clock.Millis
	local   Local
	retired bool // the server is about to stop; see Retire
	peers   map[zxid.ServerID]*peer
	ready   Ready

	candidacy

	// round counts how often this server has campaigned. Replies repeat it, so that a late reply to an earlier round
	// does not count.
	round uint64

	// failures counts the consecutive rounds that found no quorum. Each one doubles the length of the next round,
	// and the wait before it.
	failures int

	// penalties counts the consecutive wins after which this server could not lead. Each one doubles its penalty:
	// until penaltyUntil it neither stands nor vetoes, so that a server with a lower rank can win.
	penalties     int
	penaltyUntil  clock.Millis
	lastAttemptAt clock.Millis // during a penalty: when this server or a peer last tried to lead

	// handedOver is the latest epoch whose leader has transferred leadership; 0 for none. Heartbeats of that leader may
	// still be in flight and say that it leads. Without this field, the successor would believe them, and follow the
	// former leader.
	handedOver zxid.Epoch

	// leftEpoch is the epoch that this server last led or followed, and leftAt is when that ended; see mayBeOutdated.
	leftEpoch zxid.Epoch
	leftAt    clock.Millis

	nextHeartbeat clock.Millis // when the next periodic heartbeat is due
	lastTickAt    clock.Millis // 0 before the first Tick
}

// New returns a Core for a server that has just started.
func New(o Options) *Core {
	invariant.Assert(o.Random != nil && o.Timing.Heartbeat > 0, "election: options of server %d are incomplete", o.Self)
	return &Core{opt: o, peers: make(map[zxid.ServerID]*peer)}
}

// Ready returns the messages and the suggestion produced since the last call.
func (c *Core) Ready() Ready {
	r := c.ready
	c.ready = Ready{}
	return r
}

// SetLocal updates the server's own state. If the change matters to the other servers (see differsForPeers), it sends
// heartbeats immediately.
func (c *Core) SetLocal(l Local) {
	old := c.local
	l.Full = l.Full || c.retired
	c.local = l
	for _, p := range l.Peers {
		if c.peers[p] == nil {
			c.peers[p] = &peer{}
		}
	}
	c.forgetFormerPeers()
	if old.Role != l.Role {
		c.becomeProbing(0)
	}
	if l.Role == Looking && old.LeaderEpoch != 0 {
		c.leftEpoch = old.LeaderEpoch
		c.leftAt = c.now
	}
	if l.differsForPeers(&old) {
		c.sendHeartbeats()
		c.advance()
	}
}

// Retire makes a server that is about to stop behave like one with a full disk: it campaigns only if the other servers
// that can lead are not a quorum.
func (c *Core) Retire() {
	c.retired = true
	c.SetLocal(c.local)
}

// LeaderLeft reports that the leader of epoch e has named its successor. The election ignores heartbeats that
// still say that it leads.
func (c *Core) LeaderLeft(e zxid.Epoch) { c.handedOver = max(c.handedOver, e) }

// CallElection makes a server that has no leader stand for election as soon as the rules allow it. It cancels any
// back-off.
func (c *Core) CallElection() {
	c.campaignAfter = 0
	c.failures = 0
	c.penaltyUntil = 0
	if c.phase == standingBy {
		c.becomeProbing(0)
	}
	c.advance()
}

// Tick advances the clock and does what is due.
func (c *Core) Tick(now clock.Millis) {
	// A paused server receives no heartbeats. Do not count that time as silence of the others.
	if gap := now - c.lastTickAt; c.lastTickAt > 0 && gap > c.opt.Timing.LinkTimeout {
		for _, p := range c.peers {
			p.lastMessageAt += gap
		}
	}
	c.adjustPenalty(now)
	c.now = now
	c.lastTickAt = now
	if now >= c.nextHeartbeat {
		c.sendHeartbeats()
	}
	for _, id := range c.local.Peers {
		c.peers[id].expire(now, c.opt.Timing.LinkTimeout)
	}
	c.advance()
}

// Step handles one message from a peer. It drops messages from servers that the caller has not named as peers.
func (c *Core) Step(m *Message) {
	p := c.peers[m.From]
	if p == nil {
		return
	}
	p.lastMessageAt = c.now
	switch m.Kind {
	case Heartbeat:
		c.stepHeartbeat(p, m)
	case Election:
		c.stepElection(m)
	case HigherID:
		c.stepHigherID(p, m)
	case LowerID:
		c.stepLowerID(m)
	case LeaderIs:
		c.stepLeaderIs(m)
	case Coordinator:
		c.stepCoordinator(p, m)
	case Withdraw:
		c.stepWithdraw()
	}
	c.advance()
}

func (c *Core) rank() Rank { return Rank{c.local.Last, c.opt.Self} }

// jitter returns a random wait that is at least the first argument, and less than the second.
func (c *Core) jitter(from, to clock.Millis) clock.Millis {
	if to <= from {
		return from
	}
	return from + clock.Millis(c.opt.Random.Int64N(int64(to-from)))
}

func (c *Core) send(to zxid.ServerID, m Message) {
	m.From = c.opt.Self
	m.Last = c.local.Last
	c.ready.Send = append(c.ready.Send, Outbound{to, m})
}

func (c *Core) broadcast(m Message) {
	for _, id := range c.local.Peers {
		c.send(id, m)
	}
}

// quorum reports whether the servers for which the function 'has' returns true are a quorum of every electorate.
func (c *Core) quorum(has func(zxid.ServerID) bool) bool {
	for _, set := range c.local.Electorates {
		var count quorum.Count
		for _, v := range set {
			count.Add(v.Vote, has(v.ID))
		}
		if !count.Quorum() {
			return false
		}
	}
	return len(c.local.Electorates) > 0
}

// voter reports whether id is in one of the electorates.
func (c *Core) voter(id zxid.ServerID) bool {
	for _, set := range c.local.Electorates {
		if slices.ContainsFunc(set, func(v quorum.Voter) bool { return v.ID == id }) {
			return true
		}
	}
	return false
}
