package roster

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// An edited node table normally takes effect at a server's next start. But suppose that one of three voters is lost.
// Its replacement can vote only once the other two have the new table, and neither of them can restart before that
// without losing the quorum. So in this one case, a server adopts its edited table while it runs
// (rule lost-row-needs-no-restart). The table still needs a quorum, like any other.

// mayReplaceLostVoter reports whether a hello seems to come from the replacement of a lost voter. The sender must be without
// data, and its node table must differ from this server's. It must also have the number of a voter that is not
// connected, and an address other than that voter's.
func (r *Roster) mayReplaceLostVoter(h *Hello, claimed *parsedLine) bool {
	if r.opt.TableHash == 0 || h.TableHash == 0 || h.TableHash == r.opt.TableHash {
		return false
	}
	voter := r.voter(h.Server)
	if voter == nil || !h.hasNoData() {
		return false
	}
	if h.Present != (zab.Incarnation{}) && h.Present != h.Incarnation {
		return false // the voter runs
	}
	return claimed.dialable != r.find(h.Server).lineOf(voter).dialable
}

// AdoptTableForLostVoter replaces the node table, if the new one differs from the members only in the address of one lost voter. It
// reports whether it did. Any other change waits for a restart, as operators expect.
func (r *Roster) AdoptTableForLostVoter(lost zxid.ServerID, table []zab.Member, contacts []addressing.Contact, hash uint64) bool {
	if hash == r.opt.TableHash || len(r.inForce) != 1 {
		return false
	}
	cfg := r.inForce[0]
	if len(table) != len(cfg.Members) {
		return false
	}
	view := r.View()
	for i := range table {
		listed := &table[i]
		member := cfg.Member(listed.ID)
		if member == nil || member.Voter != listed.Voter || !member.Vote.Equal(listed.Vote) {
			return false
		}
		moves := !memberlist.SameAddresses(view.AddressWithClientPorts(listed, cfg), view.AddressWithClientPorts(member, cfg))
		if moves != (listed.ID == lost) {
			return false
		}
	}
	o := r.opt
	o.Table = table
	o.Contacts = contacts
	o.TableHash = hash
	o.TableUnedited = false
	r.SetOptions(o)
	return true
}
