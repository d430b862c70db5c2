package roster

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// View has the addresses of a Roster's servers at one moment. It never changes, so package zab can consult it without a
// lock.
type View struct {
	servers []viewEntry // by ascending number
}

type viewEntry struct {
	id zxid.ServerID
	addresses
}

// View returns the present addresses of the members, the connected non-members (guests), the servers of the node table,
// and this server.
func (r *Roster) View() *View {
	v := &View{servers: make([]viewEntry, 0, len(r.servers))}
	for id, s := range r.servers {
		if s.relation != Outsider || r.isPermanent(id) {
			v.servers = append(v.servers, viewEntry{id, s.addresses})
		}
	}
	slices.SortFunc(v.servers, func(a, b viewEntry) int { return cmp.Compare(a.id, b.id) })
	return v
}

func (v *View) find(id zxid.ServerID) *addresses {
	i, found := slices.BinarySearchFunc(v.servers, id, func(s viewEntry, id zxid.ServerID) int { return cmp.Compare(s.id, id) })
	if !found {
		return &emptyRecord.addresses
	}
	return &v.servers[i].addresses
}

// AtAddress reports whether a data directory has answered at the address that the member m has in a configuration. A
// data directory must do so before it gets m's vote. The address in this server's node table is not enough, because a
// table takes effect only once a quorum has it.
func (v *View) AtAddress(m *zab.Member, inc zab.Incarnation) bool {
	return v.find(m.ID).atAddress(m, inc)
}

// Complete returns a member's address with its client port filled in. A zoo.cfg may give that port only in clientPort,
// so that only the server itself knows it. Until the server has connected, Complete uses its port in the committed
// configuration, which may be nil.
func (v *View) Complete(m *zab.Member, committed *zab.Configuration) string {
	addresses := v.find(m.ID)
	given := addresses.lineOf(m)
	if !given.valid || given.server.ClientPort != 0 {
		return m.Address
	}
	source := addresses.announced.server
	if source.ClientPort == 0 && committed != nil {
		if earlier := committed.Member(m.ID); earlier != nil {
			source = addresses.lineOf(earlier).server
		}
	}
	if source.ClientPort == 0 {
		return m.Address
	}
	completed := given.server
	completed.ClientPort = source.ClientPort
	completed.ClientHost = completed.Host
	if hasOwnClientHost(&source) {
		completed.ClientHost = source.ClientHost
	}
	return completed.String()
}

// hasOwnClientHost reports whether clients reach a server at another host than servers do.
func hasOwnClientHost(s *wire.EnsembleServer) bool {
	if s.ClientHost == "" || s.ClientHost == s.Host {
		return false
	}
	return !wire.EnsembleAddress{Host: s.ClientHost}.Anywhere()
}
