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
	Priority uint8 // for the heartbeats; it does not change the rank
	Random   *rand.Rand
}

// Timing holds the waits of the election, in milliseconds. They grow with the distance between the servers.
type Timing struct {
	Heartbeat   clock.Millis // between heartbeats to every other voter
	LinkTimeout clock.Millis // a link is down after this long without a heartbeat
	Settle      clock.Millis // how long a candidate with a quorum waits for the other answers
	Standby     clock.Millis // a server that vetoed must win within this time, or the veto counts as unused
	PenaltyMin  clock.Millis // first wait after failing to get established as leader
	PenaltyMax  clock.Millis
	BackoffMax  clock.Millis // longest wait between two candidacies
}

// DefaultTiming suits servers at any distance.
func DefaultTiming() Timing {
	return Timing{Heartbeat: 50, LinkTimeout: 300, Settle: 60, Standby: 300,
		PenaltyMin: 1000, PenaltyMax: 30_000, BackoffMax: 5000}
}

// Local is the server's own state. The caller keeps it up to date with SetLocal.
type Local struct {
	Role        Role
	Last        zxid.Zxid // last durable record
	Leader      zxid.ServerID
	LeaderEpoch zxid.Epoch
	Established bool
	Live        bool
	// Eligible: a voter with healthy storage, recovered, bound to its cluster
	// or Blank in a cluster that never ran.
	Eligible bool
	Blank    bool
	// Full: the disk takes no more of the log, because it has no room or is stuck.
	Full bool
	// Electorates are the sets of voters of which a quorum each is needed.
	Electorates [][]quorum.Voter
	// Peers are all other servers of the node table, including observers.
	Peers []zxid.ServerID
}

// Suggestion is what the election advises the server to do.
type Suggestion struct {
	Lead   bool
	Follow zxid.ServerID
	// Reason explains the suggestion to a person.
	Reason     string
	Supporters int
}

// Outbound is one message to one peer.
type Outbound struct {
	To zxid.ServerID
	M  Message
}

// Ready lists what the caller must carry out. It is valid until the next call.
type Ready struct {
	Send       []Outbound
	Suggestion *Suggestion
	// Expected is a server that will probably win soon; 0 for none.
	Expected zxid.ServerID
}

type phase uint8

const (
	probing phase = iota // looking for a leader, or waiting until it may stand
	standing
	standingBy // expecting another candidate to win
)

// candidacy is where a server without a leader stands in the election. Each change of phase replaces the
// whole value, and so does a change of the server's role. Every field belongs to one phase, and is zero in the others.
type candidacy struct {
	phase phase

	standAfter clock.Millis // probing: the earliest time to stand

	roundStarted clock.Millis    // standing: when this server asked for support
	supporters   []zxid.ServerID // standing: the other servers that have supported this round

	vetoedBy     zxid.ServerID // standingBy: the server that is expected to win
	standbyUntil clock.Millis  // standingBy: by when it must have won
}

// Core is one server's side of the election. It is not safe for concurrent use.
type Core struct {
	opt     Options
	now     clock.Millis
	local   Local
	retired bool
	peers   map[zxid.ServerID]*peer
	ready   Ready

	candidacy
	round        uint64       // number of times this server has stood; answers name it
	failures     int          // consecutive candidacies that did not win
	penalties    int          // consecutive wins after which this server could not lead
	penaltyUntil clock.Millis // it does not stand before this time
	nextBeat     clock.Millis
	lastTick     clock.Millis
	handedOver   zxid.Epoch // the leader of this epoch has named its successor
}

// New returns a Core for a server that has just started.
func New(o Options) *Core {
	invariant.Hold(o.Random != nil && o.Timing.Heartbeat > 0, "election: options of server %d are incomplete", o.Self)
	return &Core{opt: o, peers: make(map[zxid.ServerID]*peer)}
}

// Ready returns the messages and the suggestion produced since the last call.
func (c *Core) Ready() Ready {
	r := c.ready
	c.ready = Ready{}
	return r
}

// SetLocal updates the server's own state. If its role, leader or liveness changed, it sends a
// heartbeat immediately.
func (c *Core) SetLocal(l Local) {
	old := c.local
	l.Full = l.Full || c.retired
	c.local = l
	for _, p := range l.Peers {
		if c.peers[p] == nil {
			c.peers[p] = &peer{}
		}
	}
	if old.Role != l.Role {
		c.becomeProbing(0)
	}
	if old.Role != l.Role || old.Leader != l.Leader || old.Live != l.Live || old.Established != l.Established ||
		old.Eligible != l.Eligible || old.Full != l.Full {
		c.beat()
		c.consider()
	}
}

// Retire makes a server that is about to stop behave like one with a full disk: it stands only if the others are no quorum.
func (c *Core) Retire() {
	c.retired = true
	c.SetLocal(c.local)
}

// LeaderFailed reports that this server did not get established as leader, or lost its quorum
// (rule failed-leader-waits).
func (c *Core) LeaderFailed() {
	c.penalties++
	wait := min(c.opt.Timing.PenaltyMin<<min(c.penalties-1, 10), c.opt.Timing.PenaltyMax)
	c.penaltyUntil = c.now + c.jitter(wait/2, wait+wait/2)
	c.broadcast(Message{Kind: Withdraw, Round: c.round})
}

// LeaderLeft reports that the leader of epoch e has named its successor. Its heartbeats on the way still say that it leads.
func (c *Core) LeaderLeft(e zxid.Epoch) { c.handedOver = max(c.handedOver, e) }

// LeaderEstablished reports that this server is established as leader.
func (c *Core) LeaderEstablished() { c.penalties, c.penaltyUntil, c.failures = 0, 0, 0 }

// Tick advances the clock and does what is due.
func (c *Core) Tick(now clock.Millis) {
	// While this server slept it could not receive heartbeats. Do not count that time as silence of the others.
	if gap := now - c.lastTick; c.lastTick > 0 && gap > c.opt.Timing.LinkTimeout {
		for _, p := range c.peers {
			p.lastHeard += gap
		}
	}
	if c.now < c.penaltyUntil && c.anotherTries() {
		c.penaltyUntil = max(c.penaltyUntil, now+c.opt.Timing.PenaltyMin/2+3*c.farthest())
	}
	c.lastTick, c.now = now, now
	if now >= c.nextBeat {
		c.beat()
	}
	for _, id := range c.local.Peers {
		c.peers[id].expire(now, c.opt.Timing.LinkTimeout)
	}
	c.consider()
}

// anotherTries reports whether another server has won and is not established yet. A penalty outlasts that attempt and the
// election after it, or two servers that cannot lead would take turns (rule failed-leader-waits).
func (c *Core) anotherTries() bool {
	return slices.ContainsFunc(c.local.Peers, func(id zxid.ServerID) bool {
		p := c.peers[id]
		return p.inbound && p.last.Role == Leading && !p.last.Established
	})
}

func (c *Core) rank() Rank { return Rank{c.local.Last, c.opt.Self} }

func (c *Core) jitter(from, to clock.Millis) clock.Millis {
	if to <= from {
		return from
	}
	return from + clock.Millis(c.opt.Random.Int64N(int64(to-from)))
}

func (c *Core) send(to zxid.ServerID, m Message) {
	m.From, m.Last = c.opt.Self, c.local.Last
	c.ready.Send = append(c.ready.Send, Outbound{to, m})
}

func (c *Core) broadcast(m Message) {
	for _, id := range c.local.Peers {
		c.send(id, m)
	}
}

// quorum reports whether the servers for which has is true are a quorum of every electorate.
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

func (c *Core) voter(id zxid.ServerID) bool {
	for _, set := range c.local.Electorates {
		if slices.ContainsFunc(set, func(v quorum.Voter) bool { return v.ID == id }) {
			return true
		}
	}
	return false
}
