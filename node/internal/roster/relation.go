package roster

// Relation is what another server is to this one.
type Relation uint8

const (
	// Outsider is a server that may neither vote nor follow. It is known from the node table, or was a member or a guest.
	Outsider Relation = iota
	// Guest is a server that takes part in elections without a vote, and may follow if its GuestPass allows that: a new
	// server, or a removed member that still runs.
	Guest
	// AddedGuest is a member that first connected as a guest, and has stayed connected. It keeps its GuestPass, because the
	// record that adds it may not be committed.
	AddedGuest
	// Member is a server of a configuration in force, or of the node table if there is no configuration yet.
	Member
)

func (s Relation) isGuest() bool  { return s == Guest || s == AddedGuest }
func (s Relation) isMember() bool { return s == Member || s == AddedGuest }

// event is a reason for a relation to change.
type event uint8

const (
	admitted event = iota // it gets a pass: CheckHello has accepted it, or it was removed while connected
	added                 // a configuration in force names it
	removed               // no configuration in force names it
	departed              // it was not connected at two calls of ForgetDisconnected in a row
)

// transitions has the relation after each event.
var transitions = [...][4]Relation{
	Outsider:   {admitted: Guest, added: Member, removed: Outsider, departed: Outsider},
	Guest:      {admitted: Guest, added: AddedGuest, removed: Guest, departed: Outsider},
	AddedGuest: {admitted: AddedGuest, added: AddedGuest, removed: Guest, departed: Member},
	Member:     {admitted: AddedGuest, added: Member, removed: Outsider, departed: Member},
}

// applyEvent is the only function that changes a relation.
func (s *server) applyEvent(e event) {
	s.relation = transitions[s.relation][e]
	if !s.relation.isGuest() {
		s.pass = GuestPass{}
	}
	if s.relation != Guest {
		s.named = parsedLine{}
	}
}
