// Package memberlist decides how the list of members, the text of /zookeeper/config, looks to programs that were
// written for ZooKeeper. The stored text has every server's address for clients, because zabkeeper's commands find the
// servers by it. But Curator replaces its connect string with any such addresses that it reads, so clients must not
// always see them (design note "Clients see the members as with ZooKeeper"). The package also decides when two
// spellings of a member's line mean the same.
//
// The package is pure, and never changes what is stored.
package memberlist

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Policy is what a server's own files say about the list. The zero value is that of a node table that advertises its addresses.
type Policy struct {
	// ZooKeeper is set if the server was started from ZooKeeper's files or variables.
	ZooKeeper *Files

	// The remaining fields apply only to a server that was started from a node table.
	HideAddresses bool // clients keep their connect strings
	TLSElsewhere  bool // the ports in the list do not accept TLS
}

// Files holds the settings from which ZooKeeper would build the list.
type Files struct {
	Lines      []wire.EnsembleServer // as the operator wrote them
	Standalone bool                  // a single server runs standalone, and has an empty list
	Reconfig   bool                  // clients can change the lines
}

// Client describes the connection of the program that reads the list.
type Client struct {
	Address string // without the port
	Routed  bool   // it comes through a load balancer or a proxy
	TLS     bool
}

// Show returns the stored text as a client gets it: with every member's address for clients, or with none.
func (p *Policy) Show(text string, c Client) string {
	members, err := wire.ParseEnsemble(text)
	if err != nil || len(members) == 0 {
		return text
	}
	if p.ZooKeeper != nil {
		text = p.ZooKeeper.show(text, len(members))
	}
	if !p.addressesWork(members, c) || anyMember(text, lacksAddress) {
		return rewrite(text, removeAddress)
	}
	return text
}

// HidesFromAll reports whether even a client on the server's own machine gets no addresses from the stored text.
func (p *Policy) HidesFromAll(text string) bool {
	shown := p.Show(text, Client{Address: "127.0.0.1"})
	return shown == "" || anyMember(shown, func(m wire.EnsembleServer) bool { return m.ClientPort == 0 })
}

// lacksAddress reports whether a member has no address for clients. Curator would use only the other members, and lose
// its session when those few stop.
func lacksAddress(m wire.EnsembleServer) bool { return m.ClientPort == 0 && m.SecurePort == 0 }

func anyMember(text string, has func(wire.EnsembleServer) bool) bool {
	members, _ := wire.ParseEnsemble(text) // Show has parsed it
	return slices.ContainsFunc(members, has)
}

// addressesWork reports whether a client could use the members' addresses in place of the one that it has connected to.
func (p *Policy) addressesWork(members []wire.EnsembleServer, c Client) bool {
	switch {
	case c.Routed: // the client would bypass its load balancer
		return false
	case p.ZooKeeper != nil: // the operator has written them, and ZooKeeper shows them too
		return true
	case p.HideAddresses, c.TLS && p.TLSElsewhere:
		return false
	}
	return loopback.Is(c.Address) || !slices.ContainsFunc(members, servesOnLoopback)
}

func servesOnLoopback(m wire.EnsembleServer) bool { return loopback.Is(clientHost(&m)) }

// show returns the text that a ZooKeeper with these files has.
func (f *Files) show(text string, members int) string {
	if f.Standalone && members == 1 {
		return ""
	}
	text = rewrite(text, f.restore)
	if lines, _, found := strings.Cut(text, "version="); found && !f.Reconfig {
		return lines + "version=0"
	}
	return text
}

// ClientAddress returns a member's address for clients as ZooKeeper's admin commands show it, or "". The argument 'own'
// is true if m is the server that replies. ZooKeeper adds its clientPort setting to its own line, but drops it again if
// reconfig is enabled.
func (f *Files) ClientAddress(m wire.EnsembleServer, own bool) string {
	stored := m.ClientAddress()
	f.restore(&m)
	switch {
	case m.ClientPort != 0:
		m.Host = m.ClientHost // so that 0.0.0.0 stays as it is
		return m.ClientAddress()
	case own && !f.Reconfig:
		return stored
	}
	return ""
}

// anyHost is how ZooKeeper writes a port for clients that was given without a host.
const anyHost = "0.0.0.0"

// restore sets a member's addresses for clients to what the operator wrote.
func (f *Files) restore(m *wire.EnsembleServer) {
	var written *wire.EnsembleServer
	if i := slices.IndexFunc(f.Lines, func(l wire.EnsembleServer) bool { return l.Number == m.Number }); i >= 0 {
		written = &f.Lines[i]
	}
	// The members get a secure port from the files only once its server has announced it.
	if m.SecurePort == 0 && written != nil && written.SecurePort != 0 {
		*m = WithSecurePort(*m, written)
		if IsTLSOnly(written) {
			m.ClientHost, m.ClientPort = "", 0
		}
	}
	*m = WithoutFalsePlainPort(*m)
	f.restoreAddress(m, written)
	if m.SecurePort == 0 {
		return
	}
	if written != nil && m.SecureHost == m.Host && SameSecurePort(m, written) {
		m.SecureHost = written.SecureHost
	}
	m.SecureHost = cmp.Or(m.SecureHost, anyHost)
}

// restoreAddress sets a member's client address to what the operator wrote in its server line or in a reconfig. It
// removes the address if the operator wrote none. The argument 'written' is the member's line in the files, or nil.
func (f *Files) restoreAddress(m, written *wire.EnsembleServer) {
	if m.ClientHost == "" || m.ClientHost == anyHost { // only a reconfig stores a port without a host
		m.ClientHost = anyHost
		return
	}
	if written == nil {
		hasPort := func(l wire.EnsembleServer) bool { return l.ClientPort != 0 }
		if m.SecurePort == 0 && !f.Reconfig && !slices.ContainsFunc(f.Lines, hasPort) {
			removeAddress(m) // its line would have no client port, like all the others
		}
		return
	}
	switch {
	case written.ClientPort == 0 && m.SecurePort == 0:
		removeAddress(m)
	case m.ClientHost != m.Host || m.ClientPort != written.ClientPort: // the client address has its own host, or a reconfig changed it
	case written.ClientHost == "":
		m.ClientHost = anyHost
	case wire.EnsembleAddress{Host: written.ClientHost}.Anywhere():
		m.ClientHost = written.ClientHost
	}
}

// removeAddress removes a member's plain port. A secure port beside it goes too, or the line would say that the member
// demands TLS. A secure port alone stays, because Curator does not adopt it.
func removeAddress(m *wire.EnsembleServer) {
	if m.ClientPort != 0 {
		m.ClientHost, m.ClientPort = "", 0
		m.SecureHost, m.SecurePort = "", 0
	}
}

// rewrite changes each server line of a text, and keeps the other lines.
func rewrite(text string, change func(*wire.EnsembleServer)) string {
	lines := strings.Split(text, "\n")
	for i, line := range lines {
		if m, err := wire.ParseEnsembleServer(line); err == nil {
			change(&m)
			lines[i] = m.Line()
		}
	}
	return strings.Join(lines, "\n")
}
