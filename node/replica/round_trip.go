package replica

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// SetRoundTrip reports the measured round trip to a server. Timeouts grow with it (rule timeouts-follow-round-trips).
func (r *Replica) SetRoundTrip(id zxid.ServerID, roundTrip clock.Millis) {
	r.election.SetRoundTrip(id, roundTrip)
	r.core.SetRoundTrip(id, roundTrip)
}

// distantRoundTrip is the round-trip time from which a server counts as distant. It then saves time to anticipate what
// that server does, instead of waiting for its message.
const distantRoundTrip clock.Millis = 10

func (r *Replica) hasHighLatency(id zxid.ServerID) bool {
	return r.election.RoundTrip(id) >= distantRoundTrip
}

// DropLeaderIfDisconnected gives up a distant leader if its connections on both ports have just closed, which suggests that its
// process has ended (rule dial-ahead). The given function reports whether a server is connected to this one's
// server_port.
func (r *Replica) DropLeaderIfDisconnected(connected func(zxid.ServerID) bool) {
	if leader := r.core.Redials(); leader != 0 && r.hasHighLatency(leader) && !connected(leader) {
		r.election.Refused(leader)
		r.core.Leave("the leader has closed its connections")
	}
}
