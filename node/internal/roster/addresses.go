package roster

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Any server can claim a member's number, and with other name servers even its host name. So this server dials the member's
// address, and notes which data directory answers there (rule a-number-is-no-identity).

// parsedLine is a parsed line of /zookeeper/config.
type parsedLine struct {
	server wire.EnsembleServer
	// valid is false for a server without addresses, such as one that runs alone.
	valid bool
	// dialable is the address of its server_port; "" if it has none that others can dial, as with the host 0.0.0.0.
	dialable string
}

// parseLine is the only place where this package reads addresses.
func parseLine(text string) parsedLine {
	at, err := wire.ParseEnsembleServer(text)
	if err != nil {
		return parsedLine{}
	}
	l := parsedLine{server: at, valid: true}
	if !at.Addresses()[0].Anywhere() {
		l.dialable = at.ElectionAddress()
	}
	return l
}

// row is a server as a configuration or the node table has it.
type row struct {
	zab.Member
	parsedLine
}

func newRow(m zab.Member) row { return row{m, parseLine(m.Line())} }

// addresses says where a server is, according to each source. Views share these values, so a change replaces a field, and
// never writes to what the field refers to.
type addresses struct {
	// configured are its rows in the configurations in force, the newest first.
	configured []row
	// listed is its row in this server's node table; nil for none.
	listed *row
	// listedWasInForce is set once the members have had the address in listed. Until then, that row asks for a change.
	listedWasInForce bool
	// moved is an address of its server_port that only the node table of another member has, or this server's edited file.
	moved string
	// announced is the line that the server gives for itself. It is good for dialling, but proves nothing.
	announced parsedLine
	// answers says which data directory has answered where, the oldest first.
	answers []answer
}

// answer is the data directory that last answered at an address.
type answer struct {
	address     string
	incarnation zab.Incarnation
}

// answersMax limits the addresses of one server that are remembered. A server has fewer than that at any one time: two in
// the configurations in force, those in node tables, and its own.
const answersMax = 8

// lineOf returns m's addresses. It parses them only if m is of a configuration that the roster has not seen yet.
func (a *addresses) lineOf(m *zab.Member) parsedLine {
	for i := range a.configured {
		if a.configured[i].Address == m.Address {
			return a.configured[i].parsedLine
		}
	}
	if a.listed != nil && a.listed.Address == m.Address {
		return a.listed.parsedLine
	}
	return parseLine(m.Line())
}

// expected returns where the server belongs: by the configurations in force, the newest first, and by the node tables of
// this server and other members.
func (a *addresses) expected() []string {
	var list []string
	for i := range a.configured {
		list = append(list, a.configured[i].dialable)
	}
	if a.listed != nil {
		list = append(list, a.listed.dialable)
	}
	list = append(list, a.moved)
	return slices.DeleteFunc(list, func(address string) bool { return address == "" })
}

// verified reports whether a data directory has answered at one of the addresses where its server belongs. That is enough
// for a copy of the data.
func (a *addresses) verified(inc zab.Incarnation) bool {
	expected := a.expected()
	if len(expected) == 0 {
		return true
	}
	return slices.ContainsFunc(expected, func(address string) bool {
		return slices.Contains(a.answers, answer{address, inc})
	})
}

// atAddress is View.AtAddress.
func (a *addresses) atAddress(m *zab.Member, inc zab.Incarnation) bool {
	address := a.lineOf(m).dialable
	if address == "" {
		return a.verified(inc)
	}
	return slices.Contains(a.answers, answer{address, inc})
}

// directoryAt returns the data directory that has last answered at an address; zero for none.
func (a *addresses) directoryAt(address string) zab.Incarnation {
	for _, known := range a.answers {
		if known.address == address {
			return known.incarnation
		}
	}
	return zab.Incarnation{}
}

// reachedAt returns the host of a data directory that has answered at its member's address, if the member no longer has the
// address in this server's node table, as after 'node replace'; "" otherwise.
func (a *addresses) reachedAt(inc zab.Incarnation) string {
	if !a.listedWasInForce || slices.Contains(a.answers, answer{a.listed.dialable, inc}) {
		return ""
	}
	for i := range a.configured {
		if member := &a.configured[i]; slices.Contains(a.answers, answer{member.dialable, inc}) {
			return member.server.Host
		}
	}
	return ""
}

// Answered notes which data directory answered when this server dialled a server_port, and reports whether that is new. It
// counts even if the other server refused the connection, as an empty one does until it knows its cluster.
func (r *Roster) Answered(id zxid.ServerID, inc zab.Incarnation, address string) (isNew bool) {
	if address == "" || inc == (zab.Incarnation{}) {
		return false
	}
	s := r.recordUnlessFull(id)
	isNew = !slices.Contains(s.answers, answer{address, inc})
	others := slices.DeleteFunc(slices.Clone(s.answers), func(a answer) bool { return a.address == address })
	s.answers = appendLimited(others, answer{address, inc}, answersMax)
	return isNew
}

// appendLimited appends v, and drops the oldest values that exceed the limit.
func appendLimited[V any](list []V, v V, limit int) []V {
	excess := max(0, len(list)+1-limit)
	return append(list[excess:], v)
}

// Announce stores the line that a server gives for itself, and reports whether that is new.
func (r *Roster) Announce(id zxid.ServerID, text string) (isNew bool) {
	parsed := parseLine(text)
	if parsed.dialable == "" {
		return false
	}
	s := r.recordUnlessFull(id)
	if s.announced.server.Line() == parsed.server.Line() {
		return false
	}
	s.announced = parsed
	return true
}

// Contact is a server to connect to.
type Contact struct {
	ID zxid.ServerID
	// Places are tried in turn: while servers move, the node table and the configuration in the log may differ.
	Places []Place
}

// Place has the addresses of a server's two ports, as "host:port".
type Place struct{ ServerAddress, LeaderAddress string }

func placeOf(s *wire.EnsembleServer) Place {
	return Place{ServerAddress: s.ElectionAddress(), LeaderAddress: s.QuorumAddress()}
}

// Contacts returns the servers to connect to: members and guests.
func (r *Roster) Contacts() []Contact {
	contacts := r.memberContacts()
	for _, id := range r.Guests() {
		if contacts.index(id) < 0 {
			contacts = append(contacts, Contact{ID: id, Places: []Place{placeOf(&r.servers[id].pass.At)}})
		}
	}
	return contacts
}

// memberContacts returns the members' addresses. Those from the configurations in force come first. Those from the node
// table, and those that the servers themselves give, are alternatives: a server may have moved.
func (r *Roster) memberContacts() (contacts contactList) {
	add := func(id zxid.ServerID, at Place) {
		if id != r.opt.Self {
			contacts.add(id, at)
		}
	}
	members := make(map[zxid.ServerID]bool)
	for _, cfg := range slices.Backward(r.inForce) {
		for i := range cfg.Members {
			m := &cfg.Members[i]
			members[m.ID] = true
			if l := r.find(m.ID).lineOf(m); l.valid {
				add(m.ID, placeOf(&l.server))
			}
		}
	}
	// A server that is alone looks for the others of its table: they may have a cluster of their own (RivalError).
	alone := len(members) < 2
	for _, listed := range r.opt.Contacts {
		if alone || r.opt.Joins || members[listed.ID] {
			for _, at := range listed.Places {
				add(listed.ID, at)
			}
		}
	}
	for i := range contacts {
		id := contacts[i].ID
		if announced := r.find(id).announced; announced.valid {
			add(id, placeOf(&announced.server))
		}
	}
	return contacts
}

type contactList []Contact

func (l contactList) index(id zxid.ServerID) int {
	return slices.IndexFunc(l, func(c Contact) bool { return c.ID == id })
}

// add adds a pair of addresses of a server, unless it is incomplete or already listed.
func (l *contactList) add(id zxid.ServerID, at Place) {
	if at.ServerAddress == "" || at.LeaderAddress == "" {
		return
	}
	i := l.index(id)
	if i < 0 {
		*l = append(*l, Contact{ID: id, Places: []Place{at}})
		return
	}
	contact := &(*l)[i]
	if !slices.Contains(contact.Places, at) {
		contact.Places = append(contact.Places, at)
	}
}

// Listeners returns the servers that get this one's heartbeats whether or not they are members.
func (r *Roster) Listeners() (ids []zxid.ServerID) {
	if r.opt.Joins {
		// The members in this server's log may be outdated. Those in the options come from the cluster itself.
		for _, listed := range r.opt.Contacts {
			ids = append(ids, listed.ID)
		}
	}
	return append(ids, r.Guests()...)
}

// AtAddress is View.AtAddress for any server that has a record.
func (r *Roster) AtAddress(m *zab.Member, inc zab.Incarnation) bool {
	return r.find(m.ID).atAddress(m, inc)
}
