package replica

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// preferredLeader is what this server knows about another server that has a higher priority.
type preferredLeader struct {
	priority      uint8
	eligibleSince clock.Millis // since when it has been able to take over from this server
	eligibleAt    clock.Millis // when its last heartbeat showed that it is eligible; 0 if it is not
	offers        int          // how many recent leadership transfers, by any leader, went to it
	offeredAt     clock.Millis // when the last of these transfers happened
}

// isEligible reports whether the server's recent heartbeats say that it could take over.
func (p *preferredLeader) isEligible(now clock.Millis) bool {
	return p.eligibleAt != 0 && now-p.eligibleAt <= eligibleGapMax
}

// doublingsMax limits how many times eligibleFor is doubled.
const doublingsMax = 6

const (
	// eligibleFor is how long a preferred server must be eligible before it gets the leadership. The time doubles with
	// each leadership transfer to that server, so that a server that keeps failing disturbs the cluster ever more
	// rarely.
	eligibleFor clock.Millis = 10_000
	// offerExpiry is how long a transfer counts toward the doubling of eligibleFor.
	offerExpiry clock.Millis = 30 * 60_000
	// eligibleGapMax is the longest time between two heartbeats of a server that counts as continuously eligible.
	eligibleGapMax clock.Millis = 1000
)

// maybeTransferByPriority transfers the leadership to the sender of a heartbeat, if the sender has the highest priority
// among the eligible servers, and has been eligible for long enough (rule priority-by-hand-over).
func (r *Replica) maybeTransferByPriority(m *election.Message) {
	if m.Priority <= r.opt.Priority || !slices.Contains(r.local.Peers, m.From) {
		return
	}
	candidate := r.preferred[m.From]
	if candidate == nil {
		candidate = &preferredLeader{}
		r.preferred[m.From] = candidate
	}
	if !m.Eligible || !m.Connected || !r.core.Prompt(m.From) {
		candidate.eligibleAt = 0
		return
	}
	if !candidate.isEligible(r.now) {
		candidate.eligibleSince = r.now
	}
	candidate.priority = m.Priority
	candidate.eligibleAt = r.now
	if r.now-candidate.offeredAt > offerExpiry {
		candidate.offers = 0
	}
	if r.now-candidate.eligibleSince < eligibleFor<<min(candidate.offers, doublingsMax) {
		return
	}
	for _, other := range r.preferred {
		if other.priority > candidate.priority && other.isEligible(r.now) {
			return
		}
	}
	r.core.HandOver(m.From, fmt.Sprintf("server %d has a higher priority", m.From))
}

// prunePreferredLeaders drops the entries of servers that have left the cluster, and so no longer get this server's
// heartbeats.
func (r *Replica) prunePreferredLeaders() {
	maps.DeleteFunc(r.preferred, func(id zxid.ServerID, _ *preferredLeader) bool { return !slices.Contains(r.local.Peers, id) })
}

// noteLeadershipOffered notes that a leader has transferred its leadership to id.
func (r *Replica) noteLeadershipOffered(id zxid.ServerID) {
	if candidate := r.preferred[id]; candidate != nil {
		candidate.offers++
		candidate.offeredAt = r.now
	}
}
