package main

import (
	"math"
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// server is one process. Its two state machines, zab.Core and election.Core (the "cores"), make all decisions, but do
// no I/O. So the server tells them what has happened, and then does what their method Ready asks for.
type server struct {
	id       zxid.ServerID
	peers    []zxid.ServerID
	zab      *zab.Core
	election *election.Core

	network *network
	disk    *disk

	list []string // the replicated state: the delivered writes, in their order
}

// newServer starts a server with what its disk has.
func newServer(id zxid.ServerID, table []zab.Member, n *network, d *disk, random *rand.Rand) *server {
	s := &server{id: id, network: n, disk: d}
	for _, member := range table {
		if member.ID != id {
			s.peers = append(s.peers, member.ID)
		}
	}
	s.election = election.New(election.Options{
		Self:   id,
		Timing: election.DefaultTiming(),
		Random: random,
	})
	s.zab = zab.New(zab.Options{
		Self:          id,
		Incarnation:   directoryOf(id),
		Table:         table,
		Timing:        zab.DefaultTiming(),
		Random:        random,
		HistoryBytes:  math.MaxInt, // so that the core never asks for the log, or for a snapshot
		WindowBytes:   zab.DefaultWindowBytes,
		WindowRecords: zab.DefaultWindowRecords,
		CounterLimit:  zab.DefaultCounterLimit,
	}, d.recover())
	return s
}

// directoryOf returns the identity of a server's data directory. A real directory gets a random identity, so that a
// server that has lost its disk also loses its vote.
func directoryOf(id zxid.ServerID) zab.Incarnation { return zab.Incarnation{byte(id)} }

// propose starts the broadcast of a write. Only the leader may do that.
func (s *server) propose(item string) {
	s.zab.Propose(func(record []byte) []byte { return append(record, item...) })
}

// step is one iteration of the server's loop: first the inputs, and then the work that they cause.
func (s *server) step(now zab.Millis) {
	s.zab.Tick(now)
	s.election.Tick(now)
	for _, seq := range s.disk.sync() {
		s.zab.Persisted(seq)
	}
	for _, p := range s.network.receive(s.id) {
		s.handle(p)
	}
	s.broadcast()
	for s.elect() {
		s.broadcast()
	}
}

func (s *server) handle(p packet) {
	switch p.kind {
	case electionMessage:
		s.election.Step(&p.election)
	case zabMessage:
		s.zab.Step(p.link, &p.zab)
	case linkUp:
		s.zab.LinkUp(p.link, p.from, directoryOf(p.from))
	case linkDown:
		s.zab.LinkDown(p.link)
	case dialRefused:
		s.zab.DialFailed(p.from, true)
		s.election.Refused(p.from)
	}
}

// broadcast does what Zab asks for. The order does not matter: the core only produces a message
// that depends on the disk after it has been told that the write is durable.
func (s *server) broadcast() {
	ready := s.zab.Ready()
	for _, op := range ready.Persist {
		s.disk.write(op)
	}
	for _, out := range ready.Send {
		s.network.sendOnLink(s.id, out.Link, out.M)
	}
	for _, link := range ready.Close {
		s.network.hangUp(s.id, link)
	}
	if ready.Dial != 0 {
		s.network.dial(s.id, ready.Dial)
	}
	for _, r := range ready.Deliver {
		if r.Kind == record.Transaction { // the others begin an epoch, or list the members
			s.list = append(s.list, string(r.Body()))
		}
	}
	for _, event := range ready.Events {
		s.reportToElection(event)
	}
}

// reportToElection tells the election how its suggestion of a leader has turned out, so that a broken server does not
// win again.
func (s *server) reportToElection(event zab.Event) {
	switch event.Kind {
	case zab.Established:
		s.election.LeaderEstablished()
	case zab.LeaderFailed:
		s.election.LeaderFailed()
	case zab.FollowFailed:
		s.election.FollowFailed(event.Server)
	default: // the other events are for logs
	}
}

var electionRoles = map[zab.Role]election.Role{
	zab.Looking:   election.Looking,
	zab.Following: election.Following,
	zab.Leading:   election.Leading,
}

// elect tells the election this server's state, and does what the election asks for. It reports whether it has passed a
// suggested leader on to Zab. A wrong suggestion only costs time, because Zab lets a server lead only after a majority
// has promised its epoch.
func (s *server) elect() (suggested bool) {
	leader, epoch := s.zab.Leader()
	s.election.SetLocal(election.Local{
		Role:        electionRoles[s.zab.Role()],
		Last:        s.zab.Durable(),
		Leader:      leader,
		LeaderEpoch: epoch,
		Established: s.zab.Established(),
		Live:        s.zab.Role() != zab.Looking,
		Eligible:    s.zab.Eligible(),
		Blank:       s.zab.Blank(),
		Electorates: s.zab.Electorates(),
		Peers:       s.peers,
	})
	ready := s.election.Ready()
	for _, out := range ready.Send {
		s.network.sendElection(s.id, out.To, out.M)
	}
	suggestion := ready.Suggestion
	switch {
	case suggestion == nil:
		return false
	case suggestion.Lead:
		s.zab.Lead()
	default:
		s.zab.Leave(suggestion.Reason)
		s.zab.Follow(suggestion.Follow)
	}
	return true
}
