package peer

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// roster holds the servers to connect to. It is replaced, never changed.
type roster struct {
	peers   map[zxid.ServerID]addressing.Contact
	senders map[zxid.ServerID]*electionSender
}

func (r *roster) has(id zxid.ServerID) bool { return r.senders[id] != nil }

// Peers returns the servers of the last SetPeers, in no particular order.
func (t *Transport) Peers() []addressing.Contact {
	return slices.Collect(maps.Values(t.roster.Load().peers))
}

// IsConnected reports whether server id is connected to this server's server_port.
func (t *Transport) IsConnected(id zxid.ServerID) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.electionConns[id] != nil
}

// SetPeers sets the other servers. Existing links stay, and so do connections to servers whose addresses have
// not changed. Connections to the server_port of removed servers are closed.
func (t *Transport) SetPeers(peers []addressing.Contact) {
	t.mu.Lock()
	defer t.mu.Unlock()
	old := t.roster.Load()
	next := &roster{peers: map[zxid.ServerID]addressing.Contact{}, senders: map[zxid.ServerID]*electionSender{}}
	removed := maps.Clone(old.senders)
	var added []*electionSender
	for _, p := range peers {
		if p.ID == t.opt.Self {
			continue
		}
		next.peers[p.ID] = p
		if s := old.senders[p.ID]; s != nil && slices.Equal(s.peer.Addresses, p.Addresses) {
			next.senders[p.ID] = s
			delete(removed, p.ID)
			continue
		}
		s := newElectionSender(t, p)
		next.senders[p.ID] = s
		added = append(added, s)
	}
	for _, s := range removed {
		s.cancel()
	}
	t.roster.Store(next)
	t.dialTimeouts.Keep(next.has)
	t.helloTimeouts.Keep(next.has)
	if t.closed {
		return
	}
	// A sender looks its peer up in the roster as soon as the peer answers, so start it only after the roster is
	// stored.
	for _, s := range added {
		t.wg.Go(s.run)
	}
}
