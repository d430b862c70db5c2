package replica

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/node/internal/roster"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Servers no longer use the names in this file. They stay for programs that were written for earlier releases.

// Expired is like Expiries, but returns only the session ids.
//
// Deprecated: Servers no longer use it.
func (r *Replica) Expired() (sessions []uint64) {
	for _, x := range r.Expiries() {
		sessions = append(sessions, x.Session.ID)
	}
	return sessions
}

// Greeter decides which servers this one accepts connections from and connects to.
//
// Deprecated: Servers no longer use it.
type Greeter struct {
	Self      zxid.ServerID
	Table     []zab.Member // the node table
	TableHash uint64
	// TableDiffers returns the differences between another server's node table and this one's. A MisconfiguredError stops
	// this server, even if its cluster exists.
	TableDiffers func(server zxid.ServerID, text string) error
	// Joins is set if this server wants to join a cluster.
	Joins bool
	// Open allows servers to follow without an invitation.
	Open bool

	cached *roster.Roster
}

// roster returns the roster that does the work, with the present values of g's fields.
func (g *Greeter) roster() *roster.Roster {
	if g.cached == nil {
		g.cached = roster.New(roster.Options{})
	}
	g.cached.SetOptions(roster.Options{
		Self:         g.Self,
		Table:        g.Table,
		TableHash:    g.TableHash,
		TableDiffers: g.TableDiffers,
		Joins:        g.Joins,
		Open:         g.Open,
	})
	return g.cached
}

// Know stores the committed configuration (nil for none) and the configurations that are in force.
func (g *Greeter) Know(committed *zab.Configuration, inForce []*zab.Configuration) {
	g.roster().Configure(committed, inForce, func(zxid.ServerID) bool { return false })
}

// Greet decides whether to accept a server. An error is the reason to refuse it.
func (g *Greeter) Greet(in *Introduction) (v Verdict, err error) {
	verdict, err := g.roster().Greet(in.hello())
	if _, uninvited := errors.AsType[*roster.UninvitedError](err); uninvited {
		err = &UninvitedError{Introduction: in, Redeems: in.Standing == Invited}
	}
	return Verdict{Replace: verdict.Replace, NewGuest: verdict.NewGuest, Moved: verdict.Moved}, err
}

// YieldsTo reports whether this server must stop, because a server of its node table belongs to another cluster.
func (g *Greeter) YieldsTo(server zxid.ServerID, cluster [16]byte) bool {
	return g.roster().YieldsTo(server, cluster)
}

// Answered notes which data directory answered when this server dialled a server_port, and reports whether that is new.
func (g *Greeter) Answered(id zxid.ServerID, inc zab.Incarnation, address string) (isNew bool) {
	return g.roster().Answered(id, inc, address)
}

// AtAddress reports whether a data directory has answered at the address of m.
func (g *Greeter) AtAddress(m *zab.Member, inc zab.Incarnation) bool {
	return g.roster().AtAddress(m, inc)
}

// RefusedAsCopy reports whether a server of this one's cluster has refused it with an OlderCopyError.
func (g *Greeter) RefusedAsCopy(cluster [16]byte, refusal error) bool {
	return g.roster().RefusedAsCopy(cluster, refusal)
}

// Witness records how far a server has reported its data to be durable. If inc is zero, the report is for the data
// directory that was last accepted for that server.
func (g *Greeter) Witness(id zxid.ServerID, inc zab.Incarnation, progress zxid.Zxid) {
	g.roster().NoteDurable(id, inc, progress)
}

// Guest is a server that follows without being a member.
//
// Deprecated: Servers no longer use it.
type Guest struct {
	At wire.EnsembleServer
	// Incarnation is the data directory that may follow; zero if none has permission yet.
	Incarnation zab.Incarnation
}

// AddGuest stores a guest and reports whether the guest or its address is new.
func (g *Greeter) AddGuest(id zxid.ServerID, in Guest) (fresh bool, err error) {
	return g.roster().Admit(id, roster.Pass{At: in.At, Incarnation: in.Incarnation})
}

// Guest returns a guest.
func (g *Greeter) Guest(id zxid.ServerID) (Guest, bool) {
	pass, exists := g.roster().Guest(id)
	return Guest{At: pass.At, Incarnation: pass.Incarnation}, exists
}

// RemoveGuest removes a guest and reports whether it existed.
func (g *Greeter) RemoveGuest(id zxid.ServerID) bool {
	_, exists := g.Guest(id)
	g.roster().RevokePass(id)
	return exists
}

// Guests calls fn for every guest.
func (g *Greeter) Guests(fn func(zxid.ServerID, Guest)) {
	for _, id := range g.roster().Guests() {
		if guest, exists := g.Guest(id); exists { // fn may remove guests
			fn(id, guest)
		}
	}
}

// Introduction is what another server says about itself, and how it connected.
//
// Deprecated: Servers no longer use it.
type Introduction struct {
	Server      zxid.ServerID
	Incarnation zab.Incarnation
	Run         uint64    // see RunNumber
	Progress    zxid.Zxid // how far its data had got when its process started; 0 from earlier versions
	Cluster     [16]byte
	TableHash   uint64
	TableText   string
	Row         string          // its line in /zookeeper/config
	Dialled     bool            // this server made the connection
	Address     string          // the address that this server dialled, if that was a server_port
	Follows     bool            // the other server wants a copy of the data
	Proof       []byte          // the signature made with its token
	Standing    Standing        // the result of checking Proof
	Present     zab.Incarnation // the incarnation of an already connected server with the same number
}

func (in *Introduction) hello() *roster.Hello {
	return &roster.Hello{
		Server:      in.Server,
		Incarnation: in.Incarnation,
		Run:         in.Run,
		Progress:    in.Progress,
		Cluster:     in.Cluster,
		TableHash:   in.TableHash,
		TableText:   in.TableText,
		Row:         in.Row,
		Dialled:     in.Dialled,
		Address:     in.Address,
		Follows:     in.Follows,
		Proof:       in.Proof,
		Permission:  roster.Permission(in.Standing),
		Present:     in.Present,
	}
}

// Verdict says how to treat an accepted server.
//
// Deprecated: Servers no longer use it.
type Verdict struct {
	Replace  bool // it replaces the existing connection
	NewGuest bool // it is a new guest
	Moved    bool // dial the address in its row, even if it is refused for now
}

// Standing says whether a server that is not a member may follow, according to the replicated state.
//
// Deprecated: Servers no longer use it.
type Standing uint8

// The standings.
//
// Deprecated: Servers no longer use it.
const (
	Uninvited = Standing(roster.Uninvited)
	Invited   = Standing(roster.Invited) // its token is valid and unused
	LetIn     = Standing(roster.LetIn)   // it has used a token, or the program that invited it is still connected
)

// Standing returns the standing of a data directory with this proof.
func (s *State) Standing(inc zab.Incarnation, proof []byte, wallMs int64) Standing {
	return Standing(roster.PermissionOf(s.Tree, inc, proof, wallMs))
}

// Redeem returns the transaction that uses up an invitation for a data directory.
//
// Deprecated: Servers no longer use it.
func Redeem(in *Introduction) []byte { return roster.Redeem(in.hello()) }

// UninvitedError refuses a server that wants to follow without permission.
//
// Deprecated: Servers no longer use it.
type UninvitedError struct {
	Introduction *Introduction
	// Redeems is set if its token is valid. The server may follow when Redeem's transaction is committed.
	Redeems bool
}

func (e *UninvitedError) Error() string {
	refused := roster.UninvitedError{Hello: e.Introduction.hello()}
	refused.Hello.Permission = roster.Uninvited
	if e.Redeems {
		refused.Hello.Permission = roster.Invited
	}
	return refused.Error()
}

type (
	// StrangerError refuses a server of an unknown cluster.
	StrangerError = roster.StrangerError
	// OlderCopyError refuses a member whose data directory was replaced by an older copy.
	OlderCopyError = roster.OlderCopyError
)

// RunNumber returns the number of a server's run.
//
// Deprecated: Servers no longer use it.
func RunNumber(boot, random uint64) uint64 { return roster.RunNumber(boot, random) }

// Progress combines a data directory's promised epoch and last record into one value that says how far its data has
// got. The result is never 0.
//
// Deprecated: Servers no longer use it.
func Progress(accepted zxid.Epoch, last zxid.Zxid) zxid.Zxid { return roster.Progress(accepted, last) }

// Reported returns the Progress that the sender of m must have reached to send it; 0 if m proves none.
//
// Deprecated: Servers no longer use it.
func Reported(m *zab.Message) zxid.Zxid { return roster.Reported(m) }
