package replica

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// SetRoundTrip reports the measured round trip to a server. Timeouts grow with it (rule timeouts-follow-round-trips).
func (r *Replica) SetRoundTrip(id zxid.ServerID, took clock.Millis) {
	r.election.SetRoundTrip(id, took)
	r.core.SetRoundTrip(id, took)
}

// ElectionMessage handles a message from server_port.
func (r *Replica) ElectionMessage(m *election.Message) {
	r.election.Step(m)
	if m.Kind != election.Heartbeat {
		return
	}
	if leader, _ := r.core.Leader(); m.Leader != leader {
		r.core.Disagrees(m.From)
	} else if slices.Contains(m.Heard, r.opt.Zab.Self) {
		r.core.Alive(m.From)
	}
	if r.waitsInVain(m) {
		r.core.Leave("its leader is silent, and another one works")
	}
	r.prefer(m)
}

// waitsInVain reports whether a heartbeat shows that this server follows a lost leader. After it has given that leader up, it may
// have returned on the word of a server that had not missed it yet, and would wait for a second timeout while the others serve.
func (r *Replica) waitsInVain(m *election.Message) bool {
	leader, epoch := r.core.Leader()
	if r.core.Role() != zab.Following || epoch != 0 {
		return false
	}
	accepted, _ := r.core.Accepted()
	if m.Role != election.Leading || !m.Established || m.LeaderEpoch <= accepted || m.From == leader {
		return false
	}
	return !r.election.Hears(leader, r.opt.Zab.Self) && !slices.Contains(m.Heard, leader)
}

// farFrom is the round trip from which it pays to guess what another server does, instead of asking it.
const farFrom clock.Millis = 10

func (r *Replica) far(id zxid.ServerID) bool { return r.election.RoundTrip(id) >= farFrom }

// CheckConnections gives up a distant leader whose connections on both ports have just ended, as they do with its process
// (rule dial-ahead). connected reports whether a server is connected to this one's server_port.
func (r *Replica) CheckConnections(connected func(zxid.ServerID) bool) {
	if leader := r.core.Redials(); leader != 0 && r.far(leader) && !connected(leader) {
		r.election.Refused(leader)
		r.core.Leave("the leader has closed its connections")
	}
}
