package election

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// goodHeartbeatsMin is how many consecutive heartbeats bring a link up again
// (rule link-works-both-ways), so that a flapping link stays down. The first contact needs only
// one, so that a cluster starts without delay.
const goodHeartbeatsMin = 3

// peer is what this server knows about another one.
type peer struct {
	heartbeat     Message      // the peer's latest heartbeat; outdated unless 'inbound' is set
	heartbeatAt   clock.Millis // when that heartbeat arrived
	lastMessageAt clock.Millis // when its last message of any kind arrived
	roundTrip     clock.Millis

	// A link may work in only one direction. 'inbound' says that the peer's heartbeats arrive here. 'outbound' says
	// that the peer's latest heartbeat lists this server among the servers that it hears.
	inbound  bool
	outbound bool

	// wentDown says that the link was up, and has failed since. Such a link is up again only when goodHeartbeats,
	// the number of consecutive heartbeats that showed both directions to work, reaches goodHeartbeatsMin.
	wentDown       bool
	goodHeartbeats int

	// Until suspendedUntil, this server ignores the peer's vetoes and its claims to lead, so that a lower rank can win
	// (rule unused-veto-lapses). A peer is suspended after repeated unused vetoes, or after this server has failed to
	// follow it. A veto is unused if the peer vetoed a candidate and then did not win itself. Each kind of suspension
	// doubles in length with its counter below.
	suspendedUntil clock.Millis
	unusedVetoes   int // since the last suspension
	suspensions    int // those caused by unused vetoes, since this server last followed the peer successfully
	followFailures int // since this server last had a working leader
}

// up reports whether the link works in both directions (rule link-works-both-ways).
func (p *peer) up() bool {
	if !p.inbound || !p.outbound {
		return false
	}
	return !p.wentDown || p.goodHeartbeats >= goodHeartbeatsMin
}

func (p *peer) suspended(now clock.Millis) bool { return now < p.suspendedUntil }

// triesToLead reports whether the peer has won an election and is not established yet, by its latest heartbeat.
func (p *peer) triesToLead() bool {
	return p.heartbeat.Role == Leading && !p.heartbeat.Established
}

// expiresAt returns when the peer will have been silent for too long. It allows two more round trips, because a
// lost packet holds up the later ones until it is sent again.
func (p *peer) expiresAt(timeout clock.Millis) clock.Millis {
	return p.lastMessageAt + timeout + 2*p.roundTrip + 1
}

// expire takes the link down if the peer has been silent for too long.
func (p *peer) expire(now, timeout clock.Millis) {
	if p.inbound && now >= p.expiresAt(timeout) {
		p.down()
	}
}

// down notes that the link works in neither direction.
func (p *peer) down() {
	p.outboundDown()
	p.inbound = false
}

// outboundDown notes that the peer does not hear this server.
func (p *peer) outboundDown() {
	if p.up() {
		p.wentDown = true
	}
	p.outbound = false
	p.goodHeartbeats = 0
}

// up reports whether the link to id works in both directions. For this server's own ID, it returns true.
func (c *Core) up(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return true
	}
	p := c.peers[id]
	return p != nil && p.up()
}

// Refused reports that id's host refused a connection, so its process does not run. The election
// need not wait for LinkTimeout.
func (c *Core) Refused(id zxid.ServerID) {
	p := c.peers[id]
	if p == nil || !p.inbound {
		return
	}
	p.down()
	// A restarted process is not a flapping link.
	p.wentDown = false
	c.advance()
}

// sparesHeartbeats reports whether a peer gets no heartbeats from this server, because both are observers
// (rule observers-ignore-each-other). This server's configuration may be outdated, so it never spares its leader, and
// spares no peer while it has no established leader.
func (c *Core) sparesHeartbeats(id zxid.ServerID) bool {
	return c.local.Role == Observing && c.local.Established && id != c.local.Leader && !c.voter(id)
}

// sendHeartbeats sends a heartbeat to every peer that needs one. A leader that is not established yet also repeats its
// announcement (rule quorum-of-supporters).
func (c *Core) sendHeartbeats() {
	c.nextHeartbeat = clock.NextBeat(c.now, c.opt.Timing.Heartbeat)
	var heard []zxid.ServerID
	for _, id := range c.local.Peers {
		if c.peers[id].inbound {
			heard = append(heard, id)
		}
	}
	heartbeat := Message{
		Kind:        Heartbeat,
		Role:        c.local.Role,
		Leader:      c.local.Leader,
		LeaderEpoch: c.local.LeaderEpoch,
		Established: c.local.Established,
		Live:        c.local.Live,
		Eligible:    c.eligible() && !c.local.Full,
		Connected:   c.Connected(),
		Blank:       c.local.Blank,
		Closed:      c.local.Closed,
		Heard:       heard,
		Priority:    c.opt.Priority,
	}
	for _, id := range c.local.Peers {
		if !c.sparesHeartbeats(id) {
			c.send(id, heartbeat)
		}
	}
	if c.local.Role == Leading && !c.local.Established {
		c.broadcast(Message{Kind: Coordinator, Round: c.round})
	}
}

// stepHeartbeat updates the state of the link to p. This server sends its own heartbeats at once if it has just begun
// to hear the peer, or if it has no leader and the link has just come up in both directions. A starting cluster is then
// connected after one exchange instead of two heartbeat periods.
func (c *Core) stepHeartbeat(p *peer, m *Message) {
	firstContact := !p.inbound
	p.inbound = true
	p.heartbeat = *m
	p.heartbeatAt = c.now

	wasUp := p.up()
	if slices.Contains(m.Heard, c.opt.Self) {
		p.outbound = true
		p.goodHeartbeats++
	} else {
		p.outboundDown()
	}

	cameUp := !wasUp && p.up()
	if cameUp && c.local.Role == Looking {
		c.sendHeartbeats()
	}
	if firstContact {
		c.sendHeartbeats()
	}
}
