package roster

import (
	"cmp"
	"fmt"

	"github.com/zabkeeper/zabkeeper/internal/protocol/refusal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A machine that was given up as lost may start again after its replacement has got its vote. Its hello then names an
// old configuration in which it had the vote (Hello.VotesAsOf). That distinguishes it from a new data directory that is
// still waiting for its vote (design note "Two machines may run with one number").

// ReplacedError refuses a voter whose vote has gone to another data directory.
type ReplacedError struct {
	Server zxid.ServerID
	At     string // the server_port of the refused machine; "" if it gives none
	Member string // the server_port of the member that has the vote now
}

func (e *ReplacedError) Error() string {
	return fmt.Sprintf("the vote of server %d has gone to another data directory, which runs at %s; stop the former one%s, "+
		"and move its data directory aside before you use it again", e.Server, e.Member, e.formerAddressSuffix())
}

func (e *ReplacedError) formerAddressSuffix() string {
	if e.At == "" {
		return ""
	}
	return " at " + e.At
}

// Refuses implements refusal.Coded.
func (e *ReplacedError) Refuses() (uint32, refusal.Code) { return uint32(e.Server), refusal.Replaced }

// SetCommittedConfigZxid tells the roster the zxid of the committed configuration. Call it together with SetConfigurations.
func (r *Roster) SetCommittedConfigZxid(at zxid.Zxid) { r.committedAt = at }

// rejectReplacedVoter refuses a data directory that has lost its vote, unless it answers at the member's address. At that
// address it may get the vote back, for example after the server was once started without its volume by mistake.
func (r *Roster) rejectReplacedVoter(c *incomingPeer) error {
	if c.VotesAsOf == 0 || c.VotesAsOf >= r.committedAt {
		return nil
	}
	voter := r.voter(c.Server)
	if voter == nil || voter.Incarnation == (zab.Incarnation{}) {
		return nil
	}
	for _, member := range c.addresses.configured {
		if member.Incarnation == c.Incarnation || c.addresses.hasAnsweredAtMemberAddress(&member.Member, c.Incarnation) {
			return nil
		}
	}
	return &ReplacedError{Server: c.Server, At: cmp.Or(c.claimed.dialable, c.Address), Member: c.addresses.lineOf(voter).dialable}
}

// replacedMachine is the last machine with a server's number that rejectReplacedVoter has refused.
type replacedMachine struct {
	directory       zab.Incarnation
	refusal         *ReplacedError // nil for none
	sweepsSinceCall int
}

// ageOrForget forgets a machine that has not connected between two sweeps. A machine that still runs connects several times a
// second.
func (m *replacedMachine) ageOrForget() {
	m.sweepsSinceCall++
	if m.sweepsSinceCall > 1 {
		*m = replacedMachine{}
	}
}

// ReplacedMachines describes each machine that still runs although it was replaced, in the order of their numbers.
func (r *Roster) ReplacedMachines() (machines []string) {
	for _, id := range r.serverIDs() {
		if refused := r.servers[id].replaced.refusal; refused != nil {
			machines = append(machines, fmt.Sprintf("the former server %d still runs%s", id, refused.formerAddressSuffix()))
		}
	}
	return machines
}

// RefusedAsReplaced reports whether a server of this one's cluster has refused it with a ReplacedError.
func (r *Roster) RefusedAsReplaced(cluster [16]byte, err error) bool {
	return cluster == r.cluster && refusal.CodeFor(err, uint32(r.opt.Self)) == refusal.Replaced
}
