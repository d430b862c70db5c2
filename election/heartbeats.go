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
	last      Message // its latest heartbeat
	lastHeard clock.Millis
	roundTrip clock.Millis
	good      int // heartbeats since the link was last down
	hadBeenUp bool
	hearsUs   bool
	inbound   bool // heard within LinkTimeout

	strikes        int
	suspendedUntil clock.Millis // its veto and its announcements do not count (rule unused-veto-lapses)
	suspensions    int
	followFailures int
}

func (p *peer) up() bool {
	return p.inbound && p.hearsUs && (p.good >= goodHeartbeatsMin || !p.hadBeenUp)
}

func (p *peer) expire(now, timeout clock.Millis) {
	if p.inbound && now-p.lastHeard > timeout+2*p.roundTrip { // a lost packet holds up the later ones
		p.down()
	}
}

func (p *peer) down() {
	if p.up() {
		p.hadBeenUp = true
	}
	p.inbound, p.hearsUs, p.good = false, false, 0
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
	p.hadBeenUp = false
	c.consider()
}

// up reports whether the link to id works both ways; the server itself is up.
func (c *Core) up(id zxid.ServerID) bool {
	if id == c.opt.Self {
		return true
	}
	p := c.peers[id]
	return p != nil && p.up()
}

// connected reports whether this server and those with a working link to it are a quorum
// (rule no-quorum-no-veto).
func (c *Core) connected() bool { return c.quorum(c.up) }

// Connected reports whether this server hears a quorum.
func (c *Core) Connected() bool { return c.connected() }

// Electing reports whether this server hears a quorum, and no server that has established another leader than this one.
func (c *Core) Electing() bool {
	return c.connected() && !slices.ContainsFunc(c.local.Peers, func(id zxid.ServerID) bool {
		p := c.peers[id]
		return p.up() && p.last.Established && p.last.Leader != c.opt.Self
	})
}

func (c *Core) eligible() bool {
	return c.local.Eligible && c.voter(c.opt.Self) && c.now >= c.penaltyUntil && (!c.local.Full || !c.RoomElsewhere())
}

// RoomElsewhere reports whether the other servers that can lead and have room for their logs are a quorum. Without one,
// no leader could commit more than the full disks still take, so it may as well have one of them
// (rule foresee-a-full-disk).
func (c *Core) RoomElsewhere() bool {
	return c.quorum(func(id zxid.ServerID) bool {
		p := c.peers[id]
		return p != nil && p.up() && p.last.Eligible
	})
}

// beat sends a heartbeat to every peer. A leader that is not established yet also repeats its
// announcement (rule quorum-of-supporters).
func (c *Core) beat() {
	c.nextBeat = c.now + c.opt.Timing.Heartbeat
	var heard []zxid.ServerID
	for _, id := range c.local.Peers {
		if c.peers[id].inbound {
			heard = append(heard, id)
		}
	}
	c.broadcast(Message{Kind: Heartbeat, Role: c.local.Role, Leader: c.local.Leader, LeaderEpoch: c.local.LeaderEpoch,
		Established: c.local.Established, Live: c.local.Live, Eligible: c.eligible() && !c.local.Full, Connected: c.connected(),
		Blank: c.local.Blank, Heard: heard, Priority: c.opt.Priority})
	if c.local.Role == Leading && !c.local.Established {
		c.broadcast(Message{Kind: Coordinator, Round: c.round})
	}
}

func (c *Core) heardFrom(m *Message) {
	p := c.peers[m.From]
	p.lastHeard = c.now
	if m.Kind != Heartbeat {
		return
	}
	p.inbound = true
	p.last = *m
	if !slices.Contains(m.Heard, c.opt.Self) {
		if p.up() {
			p.hadBeenUp = true
		}
		p.hearsUs, p.good = false, 0
		return
	}
	wasUp := p.up()
	p.hearsUs = true
	p.good++
	if !wasUp && p.up() && c.local.Role == Looking {
		// Tell the other server immediately that this one hears it. A starting cluster is then
		// connected after one exchange instead of two heartbeat periods.
		c.beat()
	}
}
