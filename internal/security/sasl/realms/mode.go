// Package realms says which names a server gives to Kerberos principals (design note "Kerberos principals keep their rights").
//
// Contract: that follows from the server's settings alone. A data directory's files only say whether the settings may leave it open.
package realms

// Mode says under which names principals log in. Hellos and a server's status carry these numbers. Any other number is that of a
// server which refuses other realms, whatever its rules say.
type Mode uint8

// The modes.
const (
	Mapped Mode = 2 // a client has only the name from auth_to_local, as in ZooKeeper
	Both   Mode = 3 // a client of the server's realm also has the rights of its unmapped name
)

// String says what a server with this mode does.
func (m Mode) String() string {
	switch m {
	case Mapped:
		return "admits trusted realms, and gives clients only their mapped names"
	case Both:
		return "admits trusted realms, and gives its own realm the rights of unmapped names too"
	default:
		return "refuses other realms, and keeps unmapped names"
	}
}

// Advice tells operators how to choose a mode.
const Advice = "write kerberos.keepUnmappedNames on all servers; both values admit every realm that the KDC trusts: " +
	"false gives clients only their mapped names, as ZooKeeper does, and true also gives those of the server's realm " +
	"the rights of their unmapped names"

// Settings are what a server's settings say about the names.
type Settings struct {
	Mode Mode
	// HasRules is set if the server has a keytab and valid rules. Otherwise the mode has no effect.
	HasRules bool
	// Renames is set if those rules are not just DEFAULT. Otherwise Mapped and Both have the same effect.
	Renames bool
	// ByDefault is set if a zoo.cfg does not name the mode.
	ByDefault bool
}

// Effect returns a mode in a form that can be compared between servers with these rules, or nil if it has no effect.
func (s Settings) Effect(mode Mode) *Mode {
	if !s.HasRules {
		return nil
	}
	if mode == Both && !s.Renames {
		mode = Mapped
	}
	return &mode
}

// MayJoin reports whether a server without data may follow a leader with this mode. If the default would give its clients other rights
// than the cluster does, an operator must choose.
func (s Settings) MayJoin(leaders Mode) bool {
	return !s.HasRules || !s.ByDefault || *s.Effect(leaders) == Mapped
}
