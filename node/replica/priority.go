package replica

import (
	"fmt"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// preferred is what this server knows about one with a higher priority.
type preferred struct {
	priority      uint8
	eligibleSince clock.Millis // it has been fit to take over from this server since then
	eligibleAt    clock.Millis // the time of its last heartbeat that showed it to be fit; 0 if it is not fit
	offers        int          // how often any leader has handed over to it lately
	offeredAt     clock.Millis // when a leader last handed over to it
}

// isEligible reports whether the server's recent heartbeats say that it could take over.
func (p *preferred) isEligible(now clock.Millis) bool {
	return p.eligibleAt != 0 && now-p.eligibleAt <= eligibleGapMax
}

// doublingsMax is how often eligibleFor doubles at most.
const doublingsMax = 6

const (
	// eligibleFor is how long a preferred server must be eligible before it gets the leadership. The time doubles with each hand-over,
	// so that a server that keeps failing disturbs the cluster ever more rarely.
	eligibleFor clock.Millis = 10_000
	// offerExpiry is how long a hand-over counts toward that doubling.
	offerExpiry clock.Millis = 30 * 60_000
	// eligibleGapMax is the longest time between two heartbeats of a server that stays fit.
	eligibleGapMax clock.Millis = 1000
)

// maybeHandOverByPriority hands over to the sender of a heartbeat if it has the highest priority of the servers that are fit to lead, and has
// been fit for a while (rule priority-by-hand-over).
func (r *Replica) maybeHandOverByPriority(m *election.Message) {
	if m.Priority <= r.opt.Priority || !slices.Contains(r.local.Peers, m.From) {
		return
	}
	candidate := r.preferred[m.From]
	if candidate == nil {
		candidate = &preferred{}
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

// forgetPreferred drops the servers that are neither members nor guests any more.
func (r *Replica) forgetPreferred() {
	maps.DeleteFunc(r.preferred, func(id zxid.ServerID, _ *preferred) bool { return !slices.Contains(r.local.Peers, id) })
}

// offeredTo notes that a leader has handed over to id.
func (r *Replica) offeredTo(id zxid.ServerID) {
	if candidate := r.preferred[id]; candidate != nil {
		candidate.offers++
		candidate.offeredAt = r.now
	}
}
