package main

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// packet is a message, or news about a connection.
type packet struct {
	kind     packetKind
	from, to zxid.ServerID
	link     zab.LinkID
	election election.Message
	zab      zab.Message
	lost     bool // its sender is isolated
}

type packetKind int

const (
	electionMessage packetKind = iota // on server_port
	zabMessage                        // on a link, which is a connection to leader_port
	linkUp
	linkDown
	dialRefused
)

// network imitates TCP. Packets arrive in their order, after one tick.
type network struct {
	inFlight []packet
	inboxes  map[zxid.ServerID][]packet // only of the servers that run
	links    [][2]zxid.ServerID         // the two ends of link n are at index n-1
	isolated zxid.ServerID              // 0 for none
	observe  func([]packet)
}

func newNetwork(observe func([]packet)) *network {
	return &network{inboxes: map[zxid.ServerID][]packet{}, observe: observe}
}

func (n *network) listen(id zxid.ServerID) { n.inboxes[id] = nil }

// isolate drops everything that a server sends, until that server crashes.
func (n *network) isolate(id zxid.ServerID) { n.isolated = id }

// crash closes a server's port and its links, as the operating system does.
func (n *network) crash(id zxid.ServerID) {
	delete(n.inboxes, id)
	n.isolated = 0
	for i, ends := range n.links {
		if slices.Contains(ends[:], id) {
			n.hangUp(id, zab.LinkID(i+1))
		}
	}
}

func (n *network) sendElection(from, to zxid.ServerID, m election.Message) {
	// Copy the list, because election.Core reuses the slices in its Ready.
	m.Heard = slices.Clone(m.Heard)
	n.send(packet{kind: electionMessage, from: from, to: to, election: m})
}

func (n *network) sendOnLink(from zxid.ServerID, link zab.LinkID, m zab.Message) {
	m.Runs, m.Spans = slices.Clone(m.Runs), slices.Clone(m.Spans)
	n.send(packet{kind: zabMessage, from: from, to: n.otherEnd(from, link), link: link, zab: m})
}

func (n *network) dial(from, to zxid.ServerID) {
	if _, runs := n.inboxes[to]; !runs {
		n.send(packet{kind: dialRefused, from: to, to: from})
		return
	}
	n.links = append(n.links, [2]zxid.ServerID{from, to})
	link := zab.LinkID(len(n.links))
	n.send(packet{kind: linkUp, from: from, to: to, link: link})
	n.send(packet{kind: linkUp, from: to, to: from, link: link})
}

func (n *network) hangUp(from zxid.ServerID, link zab.LinkID) {
	n.send(packet{kind: linkDown, from: from, to: n.otherEnd(from, link), link: link})
}

func (n *network) otherEnd(id zxid.ServerID, link zab.LinkID) zxid.ServerID {
	ends := n.links[link-1]
	if ends[0] == id {
		return ends[1]
	}
	return ends[0]
}

func (n *network) send(p packet) {
	if _, runs := n.inboxes[p.to]; runs {
		p.lost = p.from == n.isolated
		n.inFlight = append(n.inFlight, p)
	}
}

// deliver ends a tick.
func (n *network) deliver() {
	n.observe(n.inFlight)
	for _, p := range n.inFlight {
		if inbox, runs := n.inboxes[p.to]; runs && !p.lost {
			n.inboxes[p.to] = append(inbox, p)
		}
	}
	n.inFlight = nil
}

// receive empties a server's inbox.
func (n *network) receive(id zxid.ServerID) []packet {
	inbox := n.inboxes[id]
	n.inboxes[id] = nil
	return inbox
}
