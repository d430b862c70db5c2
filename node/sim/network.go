package sim

import (
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// port is one of the two kinds of connections between servers. They can fail separately.
type port int

const (
	electionPort port = iota
	leaderPort
	portCount
)

// direction is one direction between two servers: from, to.
type direction [2]zxid.ServerID

// network carries messages between servers. Election messages travel independently; replication
// messages arrive in order, on connections that may break.
type network struct {
	w        *World
	dead     [portCount]bool               // the port carries no messages between any two servers
	cut      [portCount]map[direction]bool // the directions in which messages are lost
	clogged  map[direction]int64           // nothing arrives before this time
	queued   map[direction]int64           // like the field 'clogged', but pings and pongs get through
	lossPct  int                           // the percentage of election messages that are lost
	delayMax int64
	links    map[zab.LinkID]*simLink
	order    []zab.LinkID // the ids of links in the order of their creation, so that runs are deterministic
	nextLink zab.LinkID
	twins    *replacementPair // nil while each server number has one machine

	keepsElectionOrder bool                // see electionDelay
	lastElectionAt     map[direction]int64 // when the last election message that keeps its order arrives
}

// simLink is one replication connection.
type simLink struct {
	id           zab.LinkID
	a, b         *server // follower, leader
	aRun         uint64
	aIncarnation zab.Incarnation // the data directory of server a
	bIncarnation zab.Incarnation
	bRun         uint64
	lastToA      int64 // when the last message to a arrives, to keep the order
	lastToB      int64
	pingToA      int64 // like lastToA, but counts only the hello, pings and pongs; see messageOrder
	pingToB      int64
	busyToA      int64 // until when earlier bytes occupy the link
	busyToB      int64
	closed       bool
	blackholed   bool // it delivers nothing any more, but an end may not know yet
	skip         bool // lose the next records but deliver what follows
	skipped      bool
	inFlight     []sentRecord
	bytes        int // the total size of inFlight
}

func newNetwork(w *World) *network {
	n := &network{
		w:              w,
		links:          make(map[zab.LinkID]*simLink),
		clogged:        make(map[direction]int64),
		queued:         make(map[direction]int64),
		lastElectionAt: make(map[direction]int64),
		delayMax:       1000,
	}
	for p := range n.cut {
		n.cut[p] = make(map[direction]bool)
	}
	return n
}

func (n *network) isCut(p port, from, to zxid.ServerID) bool {
	return n.dead[p] || n.cut[p][direction{from, to}]
}

// delay returns how long a message travels.
func (n *network) delay(from, to *server) int64 {
	d := 50 + n.w.netRand.Int64N(n.delayMax) + n.w.conditions.oneWayUs[direction{from.id, to.id}] + n.w.params.oneWayUs
	if until := n.clogged[direction{from.id, to.id}]; until > n.w.sched.now {
		d += until - n.w.sched.now
	}
	return d
}

// other returns the other end of a link, as seen from s.
func (l *simLink) other(s *server) (to *server, run uint64, last *int64) {
	if s == l.a {
		return l.b, l.bRun, &l.lastToB
	}
	return l.a, l.aRun, &l.lastToA
}

// peerIncarnation returns the data directory at the other end of a link. Either end may be the leader, because a server
// that has dialed in advance may later lead over the link that it opened.
func (l *simLink) peerIncarnation(s *server) zab.Incarnation {
	if s == l.a {
		return l.bIncarnation
	}
	return l.aIncarnation
}

// messageOrder says which earlier messages of its link a message must follow.
type messageOrder int

const (
	inOrder    messageOrder = iota // it follows all earlier messages
	overtaking                     // it follows only earlier hellos, pings and pongs
	opening                        // it is the first message, and no later one overtakes it
)

// orderOf returns the ordering of a message (rule pings-overtake). In mode Lasting, links have low bandwidth, so
// messages queue in the socket, where no message can overtake another.
func (n *network) orderOf(m *zab.Message) messageOrder {
	if n.w.params.overtaking && n.w.mode != Lasting && (m.Kind == zab.Ping || m.Kind == zab.Pong) {
		return overtaking
	}
	return inOrder
}

// deliver delivers a message of that size to the other end, unless the connection or the receiving
// process has ended by then. If the network is cut, the link delivers nothing more.
func (n *network) deliver(s *server, id zab.LinkID, how messageOrder, size int64, do func(to *server, l *simLink)) {
	l := n.links[id]
	if l == nil || l.closed {
		return
	}
	to, run, last := l.other(s)
	if n.isCut(leaderPort, s.id, to.id) {
		l.blackholed = true
	}
	if l.blackholed {
		return // a connection never skips bytes: once one is lost, all are
	}
	lastPing := &l.pingToA
	if to == l.b {
		lastPing = &l.pingToB
	}
	at := n.reserveBandwidth(s, l, size) + n.delay(s, to)
	switch how {
	case inOrder:
		at = max(at, *last+1, n.queued[direction{s.id, to.id}])
	case overtaking:
		at = max(at, *lastPing+1)
		*lastPing = at
	case opening:
		at = max(at, *last+1)
		*lastPing = at
	}
	*last = max(*last, at)
	n.w.sched.after(at-n.w.sched.now, func() {
		if to.up && to.run == run && !l.closed {
			do(to, l)
		}
	})
}

// close breaks a connection. Both ends notice after a short delay.
func (n *network) close(id zab.LinkID) { n.closeLate(id, 0, 0) }

// closeLate breaks a connection. The two ends notice after the given additional delays.
func (n *network) closeLate(id zab.LinkID, lateA, lateB int64) {
	l := n.links[id]
	if l == nil || l.closed {
		return
	}
	delete(n.links, id)
	if lateA == 0 && lateB == 0 {
		l.closed = true
	}
	l.blackholed = true
	n.scheduleLinkDown(l, l.a, l.aRun, lateA)
	n.scheduleLinkDown(l, l.b, l.bRun, lateB)
}

// closeGracefully ends a connection that s has closed. The other end normally still gets what was sent before. While faults
// happen, a quarter of the connections lose those messages instead.
func (n *network) closeGracefully(s *server, id zab.LinkID) {
	l := n.links[id]
	if l == nil || l.closed || l.blackholed || n.w.faulty && id%4 == 0 {
		n.close(id)
		return
	}
	delete(n.links, id)
	l.blackholed = true
	to, run, last := l.other(s)
	s.later(50+n.w.netRand.Int64N(n.delayMax), func() { s.engine.LinkDown(id, errBroken) })
	n.scheduleLinkDown(l, to, run, max(0, *last-n.w.sched.now))
}

func (n *network) scheduleLinkDown(l *simLink, s *server, run uint64, late int64) {
	n.w.sched.after(50+n.w.netRand.Int64N(n.delayMax)+late, func() {
		l.closed = true
		if s.up && s.run == run {
			s.engine.LinkDown(l.id, errBroken)
		}
	})
}

// onCrash closes all connections of a process that has ended.
func (n *network) onCrash(s *server) {
	for _, o := range slices.Concat(n.w.machines(), n.w.copies) {
		o.later(50+n.w.netRand.Int64N(n.delayMax)+n.w.conditions.oneWayUs[direction{s.id, o.id}], func() {
			if have, ok := o.transport.connected[s.id]; ok && have.machine == s && have.run != s.run {
				delete(o.transport.connected, s.id)
			}
		})
	}
	kept := n.order[:0]
	for _, id := range n.order {
		l := n.links[id]
		if l == nil {
			continue
		}
		if l.a == s || l.b == s {
			oneWay := n.w.conditions.oneWayUs[direction{l.a.id, l.b.id}]
			n.closeLate(id, oneWay, oneWay)
			continue
		}
		kept = append(kept, id)
	}
	n.order = kept
}

// breakRandomLink breaks a random connection. One end may notice late.
func (n *network) breakRandomLink(r *rand.Rand, late int64) {
	if len(n.order) == 0 {
		return
	}
	id := n.order[r.IntN(len(n.order))]
	if r.IntN(2) == 0 {
		n.closeLate(id, late, 0)
	} else {
		n.closeLate(id, 0, late)
	}
}

// dropRecordsOnRandomLink makes a connection lose some records and deliver what follows, which TCP never does. Even
// then no gap may enter a log (rule no-gaps). Healing resets the connection, because the receiver
// might wait for the lost records forever.
func (n *network) dropRecordsOnRandomLink(r *rand.Rand) {
	if len(n.order) > 0 {
		if l := n.links[n.order[r.IntN(len(n.order))]]; l != nil {
			l.skip = true
		}
	}
}

// flap cuts a server off and reconnects it, with a change every 200 ms.
func (n *network) flap(s *server, until int64) {
	down := false
	var toggle func()
	toggle = func() {
		continues := n.w.faulty && n.w.sched.now <= until
		down = !down && continues
		// Once the flapping is over, the variable 'down' is false, so the server ends up connected.
		if down {
			n.cutOff(s, true, true, electionPort, leaderPort)
		} else {
			n.reconnect(s)
		}
		if continues {
			n.w.sched.after(200_000, toggle)
		}
	}
	toggle()
}

// cutOff drops all messages to a server, from it, or both.
func (n *network) cutOff(s *server, incoming, outgoing bool, which ...port) {
	for _, o := range n.w.servers {
		for _, p := range which {
			if o != s && incoming {
				n.cut[p][direction{o.id, s.id}] = true
			}
			if o != s && outgoing {
				n.cut[p][direction{s.id, o.id}] = true
			}
		}
	}
}

// reconnect ends all cuts of a server.
func (n *network) reconnect(s *server) {
	for p := range n.cut {
		maps.DeleteFunc(n.cut[p], func(d direction, _ bool) bool { return slices.Contains(d[:], s.id) })
	}
	n.resetBlackholed()
}

// lastDelayedArrival returns the time by which all messages that are now delayed by faults will have arrived. Healing does not
// make them faster.
func (n *network) lastDelayedArrival() int64 {
	at := n.w.sched.now
	for _, l := range n.links {
		at = max(at, l.lastToA, l.lastToB)
	}
	return at
}

// heal ends all cuts and closes the connections that have lost messages.
func (n *network) heal() {
	for p := range n.cut {
		clear(n.cut[p])
	}
	clear(n.clogged)
	clear(n.queued)
	for _, l := range n.links {
		l.skip = false // otherwise an idle link would lose its next records after the network has healed
	}
	n.resetBlackholed()
}

func (n *network) resetBlackholed() {
	for _, id := range n.order {
		if l := n.links[id]; l != nil && (l.blackholed || l.skipped) {
			n.close(id)
		}
	}
}
