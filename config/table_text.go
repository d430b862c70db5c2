package config

import (
	"fmt"
	"hash/fnv"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Text returns the canonical form of the table. ParseTable can parse it, and equal tables have the same text. Servers
// exchange it, so it identifies each row by its internal ID rather than by Row.ConfiguredID.
func (t *Table) Text() string {
	var b strings.Builder
	for i := range t.Rows {
		b.WriteString(t.Rows[i].text() + "\n")
	}
	return b.String()
}

func (r *Row) text() string { return r.textWith(r.ID) }

// written is like text, but with the server's number as the user wrote it. Use it in messages.
func (r *Row) written() string { return r.textWith(r.ConfiguredID()) }

func (r *Row) textWith(number uint32) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d %s", number, r.Host)
	for _, port := range [...]uint16{r.ElectionPort, r.LeaderPort, r.ClientPort} {
		if port == 0 {
			b.WriteString(" -")
		} else {
			fmt.Fprintf(&b, " %d", port)
		}
	}
	if r.Observer {
		b.WriteString(" role=observer")
	}
	if r.AdminPort != 0 {
		fmt.Fprintf(&b, " admin=%d", r.AdminPort)
	}
	if r.Weight != 1 {
		fmt.Fprintf(&b, " weight=%d", r.Weight)
	}
	if r.Group != 0 {
		fmt.Fprintf(&b, " group=%d", r.Group)
	}
	return b.String()
}

// Hash returns a hash of Text.
func (t *Table) Hash() uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(t.Text()))
	return h.Sum64()
}

// Differences compares this server's table with another server's and lists all rows that differ.
func Differences(own, other *Table) []Problem {
	var differences Problems
	shown, fix := (*Row).written, "make the tables equal"
	if own.fromZooCfg {
		shown = (*Row).line
		fix = "make the server lines equal"
	}
	for i := range own.Rows {
		r := &own.Rows[i]
		o := other.Row(r.ID)
		if o == nil {
			differences.add(own.Name, r.Line, shown(r), "this row is missing from "+other.Name, fix)
		} else if o.text() != r.text() {
			differences.add(own.Name, r.Line, shown(r), fmt.Sprintf("%s has %q", other.location(o), shown(o)), fix)
		}
	}
	for i := range other.Rows {
		if r := &other.Rows[i]; own.Row(r.ID) == nil {
			differences.add(own.Name, 0, shown(r), "this row is only in "+other.location(r), fix)
		}
	}
	return differences
}

// line formats the parts of a row that servers compare, in the notation of a zoo.cfg.
func (r *Row) line() string {
	text := fmt.Sprintf("server.%d=%s:%d", r.ID, r.LeaderAddress(), r.ElectionPort)
	if r.Observer {
		text += ":observer"
	}
	if r.ClientPort != 0 {
		text += fmt.Sprintf(";%d", r.ClientPort)
	}
	if r.Weight != 1 || r.Group != 0 {
		text += fmt.Sprintf(" with weight %d in group %d", r.Weight, r.Group)
	}
	return text
}

// Changes lists how the members of a running cluster differ from the table.
func (t *Table) Changes(members []wire.EnsembleServer) []Problem {
	var differences Problems
	const fixToAdd = "restart the servers with this table to add it"
	const fixToKeep = "an edit removes it if the previous table listed it, so add its row if it is to stay"
	for i := range t.Rows {
		r := &t.Rows[i]
		at := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return m.Number == r.ID })
		if at < 0 {
			differences.add(t.Name, r.Line, r.written(),
				fmt.Sprintf("server %d is not a member of the cluster", r.ConfiguredID()), fixToAdd)
		} else if m := &members[at]; m.ElectionAddress() != r.ElectionAddress() || m.QuorumAddress() != r.LeaderAddress() || m.Observer != r.Observer {
			differences.add(t.Name, r.Line, r.written(), "the cluster has "+m.Line(),
				"restart the servers with this table to change it")
		}
	}
	for i := range members {
		if m := &members[i]; t.Row(m.Number) == nil {
			differences.add(t.Name, 0, m.Line(), "this member of the cluster is missing", fixToKeep)
		}
	}
	return differences
}

func (t *Table) location(r *Row) string {
	if r.Line == 0 {
		return t.Name
	}
	return fmt.Sprintf("%s:%d", t.Name, r.Line)
}

// KnownAsError tells a server whose own row has an unspecified address which address other servers
// have for it.
type KnownAsError struct{ Host string }

func (e *KnownAsError) Error() string { return "other servers know this one as " + e.Host }

// OwnLineError says that this server's zoo.cfg and another server's differ only in the address that they give for this
// server.
type OwnLineError struct {
	Differences Problems
	theirs      Row
}

func (e *OwnLineError) Error() string { return e.Differences.Error() }

// Unwrap returns the differences.
func (e *OwnLineError) Unwrap() error { return e.Differences }

// Apply gives the server's own row the address at which the other server dials it.
func (e *OwnLineError) Apply(own *Row) { own.takeAddress(&e.theirs) }

func (r *Row) takeAddress(from *Row) {
	r.Host = from.Host
	r.ElectionPort = from.ElectionPort
	r.LeaderPort = from.LeaderPort
	r.ClientPort = from.ClientPort
}

// Compare compares this server's table with the table of another server, which is given as text. The argument 'from' is
// the other server's number, and 'own' is this server's number.
//
// If this server's own row has an unspecified address and the other table has the real one, it returns a KnownAsError.
// Otherwise it returns the differences. An unspecified address in the other server's own row is no difference, because
// that server learns its address from this table. With a zoo.cfg, the same applies to any address in a server's own
// line; see OwnLineError.
func (t *Table) Compare(own, from uint32, text string) error {
	other, err := parseTable(fmt.Sprintf("the node table of server %d", from), []byte(text))
	if err != nil {
		return fmt.Errorf("cannot read the node table of server %d: %w", from, err)
	}
	if r, o := t.Row(own), other.Row(own); r != nil && o != nil && r.isUnspecified() && !o.isUnspecified() {
		return &KnownAsError{o.Host}
	}
	if r, o := t.Row(from), other.Row(from); r != nil && o != nil && o.isUnspecified() {
		o.Host = r.Host
	}
	if r, o := t.Row(from), other.Row(from); r != nil && o != nil && t.fromZooCfg {
		o.takeAddress(r)
	}
	differences := Problems(Differences(t, other))
	if r, o := t.Row(own), other.Row(own); len(differences) == 1 && r != nil && o != nil && t.fromZooCfg {
		learned := *r
		learned.takeAddress(o)
		if r.text() != o.text() && learned.text() == o.text() && !o.isUnspecified() {
			return &OwnLineError{differences, *o}
		}
	}
	return differences.orNil()
}
