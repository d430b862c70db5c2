package main

import (
	"errors"
	"io"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The transport hands each message straight to the engine of its receiver.

func (s *server) incarnation() zab.Incarnation { return zab.Incarnation(s.disk.Identity().Incarnation) }

func (s *server) hello() peer.Hello {
	return peer.Hello{
		Cluster:     s.disk.Identity().ClusterID,
		Server:      s.id,
		Incarnation: s.incarnation(),
		TableHash:   1,
		Progress:    s.engine.DurableProgress(),
		Boot:        roster.NewRunID(s.disk.BootCount(), 0),
		ServerLine:  serverLine(s.id).Line(),
	}
}

func (s *server) receiveHello(h peer.Hello) {
	_, err := s.engine.CheckHello(&h)
	must(err)
	s.engine.OnPeerHello(h)
}

// exchangeHellos exchanges the hellos of a new connection.
func (s *server) exchangeHellos(to *server, follows bool) {
	call, answer := s.hello(), to.hello()
	call.Follows, answer.Dialled = follows, true
	if !follows {
		answer.ElectionAddress = serverLine(to.id).ElectionAddress()
	}
	to.receiveHello(call)
	s.receiveHello(answer)
}

func (s *server) SendElection(to zxid.ServerID, sent *election.Message) {
	if !s.greeted[to] {
		s.greeted[to] = true
		s.exchangeHellos(servers[to-1], false)
	}
	m := *sent
	calls.frames++
	servers[to-1].engine.ElectionMessage(&m)
}

var lastLink zab.LinkID

func (s *server) Dial(id zxid.ServerID) {
	to := servers[id-1]
	s.exchangeHellos(to, true)
	lastLink++
	s.links[lastLink], to.links[lastLink] = to, s
	s.engine.LinkUp(lastLink, id, to.incarnation())
	to.engine.LinkUp(lastLink, s.id, s.incarnation())
}

func (s *server) CloseLink(id zab.LinkID) {
	if to := s.links[id]; to != nil {
		delete(s.links, id)
		delete(to.links, id)
		to.engine.LinkDown(id, io.EOF)
	}
}

// Send gives the receiver its own copy of the bytes, as the transport does.
func (s *server) Send(id zab.LinkID, messages []zab.Message) {
	to := s.links[id]
	if to == nil {
		return
	}
	var received []*zab.Message
	for _, m := range messages {
		m.Payload = slices.Clone(m.Payload)
		if m.Runs != nil {
			m.Runs = [][]byte{slices.Concat(m.Runs...)}
		}
		received = append(received, &m)
	}
	calls.frames++
	to.engine.OnMessages(id, received)
}

func (s *server) SendNow(id zab.LinkID, m []zab.Message) { s.Send(id, m) }

func (s *server) SendSnapshot(zab.LinkID, zxid.Zxid, io.ReaderAt, int64, func(error)) {
	must(errors.New("a follower needs a snapshot, which this transport cannot send"))
}

func (s *server) Peers() []addressing.Contact         { return s.peers }
func (s *server) SetPeers(peers []addressing.Contact) { s.peers = peers }
func (s *server) IsConnected(id zxid.ServerID) bool   { return servers[id-1].greeted[s.id] }

func (s *server) SendKeepAlive(zxid.ServerID) {}
