package roster

import (
	"fmt"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// rejectUnrelatedTable refuses a caller with a member's number if nothing but the data connects the two servers: the
// caller's node table names no other member, and this server has not reached the caller at the member's address
// (rule settings-lead-to-a-cluster). Such a caller is probably a copy, as in a staging cluster. A copy does not
// normally dial the original cluster, but it does if it has met a copy that has the original settings.
func (r *Roster) rejectUnrelatedTable(c *incomingPeer) error {
	if c.hasNoData() || c.TableText == "" || !c.record.relation.isMember() {
		return nil
	}
	answered := c.runsAtAddress || c.Run == c.record.refusedRun
	followed := slices.ContainsFunc(r.inForce, func(cfg *zab.Configuration) bool { return cfg.Table == c.TableHash })
	if answered || followed || r.listsAnotherMember(c.Hello) {
		return nil
	}
	return fmt.Errorf("server %d has not answered at its address, and its node table has no address of another member, as in a "+
		"staging cluster; if it has moved, run 'zabkeeper node replace' with its new address", c.Server)
}

// listsAnotherMember reports whether the node table in a hello lists this server or a third member, at an address that
// this server knows for it. The sender's own row does not count, because the sender may have learned that host from a
// copy.
func (r *Roster) listsAnotherMember(h *Hello) bool {
	for line := range strings.Lines(h.TableText) {
		var id zxid.ServerID
		var given wire.EnsembleServer
		// A missing port is "-", and stays 0.
		_, _ = fmt.Sscan(line, &id, &given.Host, &given.ElectionPort, &given.QuorumPort, &given.ClientPort)
		s := r.find(id)
		isThis := id == r.opt.Self && s.announced.isSameServer(&given)
		known := append(s.expectedAddresses(), s.edited.dialable)
		isMember := s.relation.isMember() && slices.Contains(known, given.ElectionAddress())
		if id != h.Server && (isThis || isMember) {
			return true
		}
	}
	return false
}

// NoteRefusedDialRunID notes which run has answered at a member's address, although the dial ended in a refusal.
// rejectUnrelatedTable then accepts that run. Without this, two members with outdated node tables would each wait for the
// other to accept it first.
func (r *Roster) NoteRefusedDialRunID(id zxid.ServerID, run uint64, address string) {
	if s := r.servers[id]; s != nil && s.isConfiguredAt(address) {
		s.refusedRun = run
	}
}
