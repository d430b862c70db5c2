package replica

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Any server can claim a member's number, and with other name servers even its host name. So this server dials the member's
// address, and notes which data directory answers there (rule a-number-is-no-identity).

// answer is the data directory that last answered at an address.
type answer struct {
	address     string
	incarnation zab.Incarnation
}

// answersMax limits the addresses of one server that are remembered. It has fewer at a time: two in the configurations in
// force, those in node tables, and its own.
const answersMax = 8

// Answered notes which data directory answered when this server dialled a server_port, and reports whether that is new. It counts
// even if the other server refused the connection, as an empty one does until it knows its cluster.
func (g *Greeter) Answered(id zxid.ServerID, inc zab.Incarnation, address string) (news bool) {
	if address == "" || inc == (zab.Incarnation{}) {
		return false
	}
	list := g.answers[id]
	news = !slices.Contains(list, answer{address, inc})
	list = slices.DeleteFunc(list, func(a answer) bool { return a.address == address })
	put(&g.answers, id, append(list[max(0, len(list)+1-answersMax):], answer{address, inc}))
	return news
}

// addressOf returns the address of a member's server_port; "" if the member has none that others can dial.
func addressOf(m *zab.Member) string {
	if m == nil {
		return ""
	}
	at, err := wire.ParseEnsembleServer(m.Line())
	if err != nil || at.Addresses()[0].Anywhere() {
		return ""
	}
	return at.ElectionAddress()
}

func (g *Greeter) row(id zxid.ServerID) *zab.Member {
	return (&zab.Configuration{Members: g.Table}).Member(id)
}

// addresses returns where a server belongs: by the configurations in force, the newest first, and by the node tables
// of this server and other members.
func (g *Greeter) addresses(id zxid.ServerID) (list []string) {
	for _, cfg := range slices.Backward(g.inForce) {
		list = append(list, addressOf(cfg.Member(id)))
	}
	return slices.DeleteFunc(append(list, addressOf(g.row(id)), g.moved[id]), func(a string) bool { return a == "" })
}

// found reports whether a data directory has answered at one of the addresses where its server belongs. That is enough for a copy of
// the data.
func (g *Greeter) found(id zxid.ServerID, inc zab.Incarnation) bool {
	addresses := g.addresses(id)
	return len(addresses) == 0 || slices.ContainsFunc(addresses, func(a string) bool { return slices.Contains(g.answers[id], answer{a, inc}) })
}

// AtAddress reports whether a data directory has answered at the address that m has in a configuration, which it must to get the
// vote of m. The address in this server's node table is not enough, because a table counts only with a quorum.
func (g *Greeter) AtAddress(m *zab.Member, inc zab.Incarnation) bool {
	if address := addressOf(m); address != "" {
		return slices.Contains(g.answers[m.ID], answer{address, inc})
	}
	return g.found(m.ID, inc)
}

// checkAddress refuses an empty server that has a member's number, until it has answered where that member belongs. A server that
// has data was admitted before, perhaps by a configuration that this server has missed.
func (g *Greeter) checkAddress(in *Introduction, v *Verdict) error {
	news := g.Answered(in.Server, in.Incarnation, in.Address)
	if !g.member(in.Server) {
		return nil
	}
	if g.bound(in.Server) == in.Incarnation {
		put(&g.tables, in.Server, in.TableHash)
		return nil
	}
	v.Moved = g.noteMove(in)
	// Founders greet each other at once. They have found each other by the time one of them follows.
	founding := len(g.inForce) == 0 && !in.Follows
	if in.Cluster == [16]byte{} && !founding && !g.found(in.Server, in.Incarnation) {
		return g.elsewhere(in)
	}
	// Two addresses can lead to one server, and the transport stays with the first that works. So refuse that one once.
	if m := g.voter(in.Server); news && m != nil && !g.AtAddress(m, in.Incarnation) {
		return fmt.Errorf("server %d answers at %s with a new data directory; looking for it at %s too", in.Server, in.Address, addressOf(m))
	}
	return nil
}

// noteMove reports whether a server has a new address, and the same node table as a member. Then that member's table has the address
// too. So a server that has moved gets data while the others are restarted, whichever of them leads.
func (g *Greeter) noteMove(in *Introduction) bool {
	at, err := wire.ParseEnsembleServer(in.Row)
	if err != nil || in.TableHash == 0 || at.Addresses()[0].Anywhere() || slices.Contains(g.addresses(in.Server), at.ElectionAddress()) {
		return false
	}
	for id, hash := range g.tables {
		if hash == in.TableHash && id != in.Server && g.member(id) {
			put(&g.moved, in.Server, at.ElectionAddress())
			return true
		}
	}
	return false
}

// put stores a value in a map that may be nil.
func put[K comparable, V any](m *map[K]V, key K, value V) {
	if *m == nil {
		*m = make(map[K]V)
	}
	(*m)[key] = value
}

// elsewhere is the reason to refuse a server that has not answered where it belongs.
func (g *Greeter) elsewhere(in *Introduction) error {
	claims := ""
	if at, err := wire.ParseEnsembleServer(in.Row); err == nil {
		claims = " at " + at.ElectionAddress()
	}
	return fmt.Errorf("a server%s has the number %d, but it is not the one that answers at %s, where this cluster has server %d: "+
		"if it belongs to another cluster, correct its node table; if server %d has moved, restart the other servers with its new row; "+
		"otherwise check that they can connect to that address", claims, in.Server, g.addresses(in.Server)[0], in.Server, in.Server)
}

// voter returns a voter of the newest configuration; nil if there is no such voter.
func (g *Greeter) voter(id zxid.ServerID) *zab.Member {
	if n := len(g.inForce); n > 0 {
		if m := g.inForce[n-1].Member(id); m != nil && m.Voter {
			return m
		}
	}
	return nil
}

// displaces reports whether a server may replace the connection of another data directory with the same number.
func (g *Greeter) displaces(in *Introduction) bool {
	if !g.member(in.Server) && g.guests[in.Server].stranger && in.Cluster != [16]byte{} {
		return true
	}
	bound := g.bound(in.Server)
	return bound == in.Incarnation || bound != in.Present && g.found(in.Server, in.Incarnation) && !g.found(in.Server, in.Present)
}
