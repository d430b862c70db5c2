package roster

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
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
		if s.relation != Outsider || r.survivesDisconnect(id) {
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

// HasAnsweredAtAddress reports whether a data directory has answered at the address that the member m has in a configuration. A
// data directory must do so before it gets m's vote. The address in this server's node table is not enough, because a
// table takes effect only once a quorum has it.
func (v *View) HasAnsweredAtAddress(m *zab.Member, inc zab.Incarnation) bool {
	return v.find(m.ID).hasAnsweredAtMemberAddress(m, inc)
}

// AddressWithClientPorts returns a member's address with its ports for clients filled in. A zoo.cfg may give the client port only in
// clientPort, so that only the server itself knows it. Until the server has connected, AddressWithClientPorts uses its port in the
// committed configuration, which may be nil.
func (v *View) AddressWithClientPorts(m *zab.Member, committed *zab.Configuration) string {
	addresses := v.find(m.ID)
	given := addresses.lineOf(m)
	if !given.valid {
		return m.Address
	}
	line := addresses.withSecurePort(given.server)
	if line.ClientPort == 0 && line.SecurePort == 0 {
		source := addresses.announced.server
		if source.ClientPort == 0 && committed != nil {
			if earlier := committed.Member(m.ID); earlier != nil {
				source = addresses.lineOf(earlier).server
			}
		}
		if source.ClientPort != 0 {
			line = withClientAddress(line, &source)
		}
	}
	if line.ClientPort == given.server.ClientPort && memberlist.SameSecurePort(&line, &given.server) {
		return m.Address
	}
	return line.String()
}

// withSecurePort returns a member's line with the secure port that the server announces, if the line has none, or if an
// operator has edited that port in the files. The hash of a node table omits the secure port, so the members would not
// follow such an edit otherwise.
func (a *addresses) withSecurePort(line wire.EnsembleServer) wire.EnsembleServer {
	announced := &a.announced.server
	isMissing := line.SecurePort == 0 && announced.SecurePort != 0
	isEdited := a.announced.valid && a.listed != nil && !a.listedSecurePortWasInForce &&
		memberlist.SameSecurePort(&a.listed.server, announced) && !memberlist.SameSecurePort(&line, announced)
	// A line for TLS only must not lose its secure port, because the server's only port would then be filled in as a plain one.
	if !isMissing && (!isEdited || announced.SecurePort == 0 && line.ClientPort == 0) {
		return memberlist.WithoutFalsePlainPort(line)
	}
	line = memberlist.WithSecurePort(line, announced)
	if isMissing && a.isListedAsTLSOnly() {
		line.ClientHost, line.ClientPort = "", 0 // it was filled in
	}
	return line
}

func (a *addresses) isListedAsTLSOnly() bool {
	return a.listed != nil && memberlist.IsTLSOnly(&a.listed.server)
}

// ServerLineForCommands returns a member's complete line for commands that look for the server. Commands of every release dial the
// client port, so a line with only a secure port gets one: the port from the server's setting clientPort, or else the
// secure one; see memberlist.WithoutFalsePlainPort.
func (v *View) ServerLineForCommands(m *zab.Member, committed *zab.Configuration) string {
	addresses := v.find(m.ID)
	completed := *m
	completed.Address = v.AddressWithClientPorts(m, committed)
	line, announced := addresses.lineOf(&completed).server, &addresses.announced.server
	if !memberlist.IsTLSOnly(&line) {
		return completed.Line()
	}
	if addresses.isListedAsTLSOnly() && announced.ClientPort != 0 {
		line = withClientAddress(line, announced)
	} else {
		line.ClientHost, line.ClientPort = line.SecureHost, line.SecurePort
	}
	return line.Line()
}

// withClientAddress returns a member's line with the address for clients from another line of the same server, whose own
// host may be 0.0.0.0.
func withClientAddress(line wire.EnsembleServer, source *wire.EnsembleServer) wire.EnsembleServer {
	line.ClientPort = source.ClientPort
	line.ClientHost = line.Host
	if memberlist.HasOwnClientHost(source) {
		line.ClientHost = source.ClientHost
	}
	return line
}

// ClientAddressMismatch is a member that serves clients at another address than the configuration has for it.
type ClientAddressMismatch struct {
	ID             zxid.ServerID
	Listed, Actual string
}

// ClientAddressMismatches compares the members' addresses for clients with those that the servers were started with. A reconfig
// changes only the former. The argument 'self' is this server.
func (v *View) ClientAddressMismatches(cfg *zab.Configuration, self zxid.ServerID) (found []ClientAddressMismatch) {
	for i := range cfg.Members {
		m := &cfg.Members[i]
		known := v.find(m.ID)
		stored, announced := known.lineOf(m).server, &known.announced.server
		if !memberlist.SameHost(stored.Host, announced.Host) {
			continue // unknown, or a move of the whole server, which is reported in other ways
		}
		if stored.SecurePort != 0 && announced.SecurePort != 0 && stored.SecurePort != announced.SecurePort {
			found = append(found, ClientAddressMismatch{m.ID, memberlist.SecureAddress(&stored), memberlist.SecureAddress(announced)})
		}
		if stored.ClientPort == 0 || announced.ClientPort == 0 {
			continue
		}
		actual := withClientAddress(stored, announced)
		if memberlist.SameClientAddress(&stored, &actual) {
			continue
		}
		// Behind NAT, a server's own line names a host for clients that no other server's line for it has.
		onlyListensElsewhere := stored.ClientPort == actual.ClientPort && !memberlist.HasOwnClientHost(&stored)
		confirmed := m.ID != self && known.listed != nil && memberlist.SameClientAddress(&known.listed.server, &actual)
		if !onlyListensElsewhere || confirmed {
			found = append(found, ClientAddressMismatch{m.ID, stored.ClientAddress(), actual.ClientAddress()})
		}
	}
	return found
}
