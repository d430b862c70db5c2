package replica

import (
	"errors"
	"fmt"

	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Greeter decides which servers this one accepts connections from and connects to. It is the only place that
// checks for other clusters, duplicate server numbers, guests and different node tables.
type Greeter struct {
	Self      zxid.ServerID
	Table     []zab.Member // the node table
	TableHash uint64
	// TableDiffers returns the differences between another server's node table and this one's. A MisconfiguredError stops this
	// server, also if its cluster exists.
	TableDiffers func(server zxid.ServerID, text string) error
	// Joins is set if this server wants to join a cluster.
	Joins bool
	// Open allows servers to follow without an invitation.
	Open bool

	cluster   [16]byte // zero while this server belongs to no cluster
	kin       [16]byte // the cluster of a server in the node table
	inForce   []*zab.Configuration
	guests    map[zxid.ServerID]Guest
	witnessed map[zxid.ServerID][]*witnessed // the last accepted one comes last
	rivals    map[zxid.ServerID][16]byte     // servers of the node table that belong to other clusters
	answers   map[zxid.ServerID][]answer
	tables    map[zxid.ServerID]uint64 // the hashes of the members' node tables
	moved     map[zxid.ServerID]string // addresses that only those tables have
}

// HelperNumbers is the first number of followers that are a part of a command, such as a backup. It is far from those of members.
const HelperNumbers = 2_000_000_000

// guestsMax limits the servers that follow without being members.
const guestsMax = 64

// Guest is a server that follows without being a member: either a new one that will be added, or one that was
// removed but still runs.
type Guest struct {
	At wire.EnsembleServer
	// Incarnation is the data directory that may follow; zero if none has permission yet.
	Incarnation zab.Incarnation

	stranger bool // it has neither permission nor data of this cluster
}

// Introduction is what another server says about itself, and how it connected.
type Introduction struct {
	Server      zxid.ServerID
	Incarnation zab.Incarnation
	Run         uint64    // see RunNumber
	Progress    zxid.Zxid // when this run began; 0 from earlier versions
	Cluster     [16]byte
	TableHash   uint64
	TableText   string
	Row         string // its line in /zookeeper/config
	// Dialled is set if this server made the connection, to an address that it knows.
	Dialled bool
	// Address is the address that this server dialled, if that was a server_port.
	Address string
	// Follows is set if the other server wants a copy of the data.
	Follows bool
	// Proof is the signature made with its token, and Standing the result of checking it.
	Proof    []byte
	Standing Standing
	// Present is the data directory of the server with the same number that is already connected; zero if
	// there is none.
	Present zab.Incarnation
}

// Verdict says how to treat an accepted server.
type Verdict struct {
	Replace  bool // it replaces the existing connection
	NewGuest bool // it is a new guest
	Moved    bool // dial the address in its row, even if it is refused for now
}

// MisconfiguredError means that this server must stop, because it was started with wrong settings.
type MisconfiguredError struct{ Err error }

func (e *MisconfiguredError) Error() string { return e.Err.Error() }

// Unwrap returns the problem.
func (e *MisconfiguredError) Unwrap() error { return e.Err }

// StrangerError refuses a server of an unknown cluster. It may be accepted later: if the cluster was founded
// after the servers of the node table introduced themselves, this server learns of it when they reconnect.
type StrangerError struct {
	Server  zxid.ServerID
	Cluster [16]byte
}

func (e *StrangerError) Error() string {
	return fmt.Sprintf("server %d of cluster %x connects to this address, but no server in the node table belongs to that cluster: "+
		"either that cluster still lists this address, or the servers in the node table cannot be reached",
		e.Server, e.Cluster)
}

// Know stores the committed configuration, nil for none, and those in force.
func (g *Greeter) Know(committed *zab.Configuration, inForce []*zab.Configuration) {
	if committed != nil {
		g.cluster = committed.Cluster
	}
	g.inForce = inForce
}

// Greet decides whether to accept a server. An error is the reason to refuse it.
func (g *Greeter) Greet(in *Introduction) (v Verdict, err error) {
	if in.Server == g.Self {
		return v, fmt.Errorf("another server was started with this server's number, %d; give each server its own", in.Server)
	}
	if err := g.checkCluster(in); err != nil {
		return v, err
	}
	if err := g.checkAddress(in, &v); err != nil {
		return v, err
	}
	if err := g.checkCopy(in); err != nil {
		return v, err
	}
	if in.Present != (zab.Incarnation{}) {
		if in.Present != in.Incarnation && !g.displaces(in) {
			return v, fmt.Errorf("another server with number %d and a different data directory is already connected; stop one of them", in.Server)
		}
		v.Replace = true
	}
	if err := g.compareTables(in); err != nil {
		return v, err
	}
	if !g.member(in.Server) {
		v.NewGuest, err = g.admit(in)
	}
	if err == nil {
		g.noteRun(in)
	}
	return v, err
}

// compareTables stops this server if it cannot go on with its node table. To found a cluster, servers must agree on the table. Once
// the cluster exists, a different one is only a request. Only a server of its table that this one has dialled can stop it.
func (g *Greeter) compareTables(in *Introduction) error {
	if !in.Dialled || !g.listed(in.Server) || in.TableHash == g.TableHash || in.TableHash == 0 || g.TableDiffers == nil {
		return nil
	}
	differences := g.TableDiffers(in.Server, in.TableText)
	if wrong, ok := errors.AsType[*MisconfiguredError](differences); ok {
		return wrong
	}
	if differences != nil && g.cluster == [16]byte{} && in.Cluster == [16]byte{} {
		return &MisconfiguredError{differences}
	}
	return nil
}

// checkCluster refuses servers of other clusters. If this server has no history, it may have lost its disk;
// then it belongs to the cluster that knows it. Or it may be new, at an address that another cluster still
// dials. The servers of its own node table tell which is true.
func (g *Greeter) checkCluster(in *Introduction) error {
	none := [16]byte{}
	switch {
	case in.Cluster == none || in.Cluster == g.cluster || in.Cluster == g.kin && g.cluster == none:
		return nil
	case g.cluster != none:
		return fmt.Errorf("server %d belongs to cluster %x, but this server to cluster %x", in.Server, in.Cluster, g.cluster)
	case in.Dialled || g.Joins || len(g.inForce) > 0:
		g.kin = in.Cluster
		return nil
	case in.Server >= HelperNumbers:
		return fmt.Errorf("a command such as 'backup create' still follows cluster %x, which had this address", in.Cluster)
	case len(g.Table) == 1:
		return &MisconfiguredError{fmt.Errorf("server %d of cluster %x lists this server as a member, but its data directory is empty: "+
			"start it with --join to take a new copy from the cluster, or give a new cluster another address",
			in.Server, in.Cluster)}
	}
	return &StrangerError{in.Server, in.Cluster}
}

// RivalError stops a server that founded its cluster alone, as another server of its node table did. Clients have written to
// both; otherwise, the data directory would have been set aside.
type RivalError struct {
	Server zxid.ServerID // the other one
	// What this server has, for the message:
	Znodes int
	Dir    string
}

func (e *RivalError) Error() string {
	return fmt.Sprintf("this server and server %d have run alone, and clients have written to both, so they belong to different "+
		"clusters. To keep the data of this one (znodes: %d), stop server %d and move the content of its data directory away. To drop it, "+
		"move the content of %s away", e.Server, e.Znodes, e.Server, e.Dir)
}

// YieldsTo reports whether this server must stop, because another one that it has dialled belongs to another cluster: it is alone in
// its own, and the other server has a lower number, or is not alone. Call it only for a server that has just started; one that has
// run for a while goes on, whatever appears.
func (g *Greeter) YieldsTo(server zxid.ServerID, cluster [16]byte) bool {
	none := [16]byte{}
	alone := len(g.inForce) == 1 && len(g.inForce[0].Members) == 1
	if !alone || cluster == none || cluster == g.cluster || !g.listed(server) {
		return false
	}
	if g.rivals == nil {
		g.rivals = make(map[zxid.ServerID][16]byte)
	}
	g.rivals[server] = cluster
	for id, other := range g.rivals {
		if id != server && other == cluster {
			return true
		}
	}
	return server < g.Self
}

// bound returns the data directory whose votes count for a server; zero if there is none.
func (g *Greeter) bound(id zxid.ServerID) (inc zab.Incarnation) {
	for _, cfg := range g.inForce {
		if m := cfg.Member(id); m != nil && m.Incarnation != (zab.Incarnation{}) {
			inc = m.Incarnation
		}
	}
	return inc
}

// listed reports whether a server is in the node table.
func (g *Greeter) listed(id zxid.ServerID) bool { return g.row(id) != nil }

func (g *Greeter) member(id zxid.ServerID) bool {
	for _, cfg := range g.inForce {
		if cfg.Member(id) != nil {
			return true
		}
	}
	return len(g.inForce) == 0 && g.listed(id)
}

// admit accepts a server that is not a member if the cluster exists and the server says how to reach it.
func (g *Greeter) admit(in *Introduction) (fresh bool, err error) {
	if g.cluster == [16]byte{} && g.kin == [16]byte{} {
		return false, fmt.Errorf("server %d is not in the node table, and this cluster does not exist yet", in.Server)
	}
	at, err := wire.ParseEnsembleServer(in.Row)
	if err != nil || at.Number == 0 || at.Number != uint32(in.Server) {
		return false, fmt.Errorf("server %d is not a member; start it with --join to add it", in.Server)
	}
	if m := g.row(in.Server); m != nil && at.Addresses()[0].Anywhere() {
		if at, err = wire.ParseEnsembleServer(m.Line()); err != nil { // it learns its address from this server
			return false, err
		}
	}
	guest := Guest{At: at}
	switch {
	case g.mayFollow(in):
		guest.Incarnation = in.Incarnation
	case in.isEarlierWithoutToken() && !g.listed(in.Server):
		return false, errEarlierWithoutToken
	case in.Follows && g.listed(in.Server) && len(in.Proof) == 0:
		return false, g.elsewhere(in)
	case in.Follows:
		return false, &UninvitedError{Introduction: in, Redeems: in.Standing == Invited}
	default:
		guest.stranger = in.Cluster == [16]byte{}
	}
	return g.AddGuest(in.Server, guest)
}

// mayFollow reports whether a server that is not a member may get a copy of the data. For the election it
// needs no permission, because it may be a member of a configuration that this server has missed.
func (g *Greeter) mayFollow(in *Introduction) bool {
	known := g.guests[in.Server].Incarnation
	return g.Open || in.Standing == LetIn || known == in.Incarnation && known != (zab.Incarnation{}) ||
		g.listed(in.Server) && g.found(in.Server, in.Incarnation)
}

// AddGuest stores a guest and reports whether the guest or its address is new.
func (g *Greeter) AddGuest(id zxid.ServerID, in Guest) (fresh bool, err error) {
	have, known := g.guests[id]
	if !known && len(g.guests) >= guestsMax {
		return false, fmt.Errorf("%d servers follow without being members, which is the limit", guestsMax)
	}
	if g.guests == nil {
		g.guests = make(map[zxid.ServerID]Guest)
	}
	g.guests[id] = in
	return !known || have.At.Line() != in.At.Line(), nil
}

// Guest returns a guest.
func (g *Greeter) Guest(id zxid.ServerID) (Guest, bool) {
	found, known := g.guests[id]
	return found, known
}

// RemoveGuest removes a guest and reports whether it existed.
func (g *Greeter) RemoveGuest(id zxid.ServerID) bool {
	_, known := g.guests[id]
	delete(g.guests, id)
	if !g.member(id) {
		delete(g.answers, id)
		delete(g.witnessed, id)
	}
	return known
}

// Guests calls fn for every guest, in no particular order.
func (g *Greeter) Guests(fn func(zxid.ServerID, Guest)) {
	for id, in := range g.guests {
		fn(id, in)
	}
}
