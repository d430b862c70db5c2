package refusal

import "errors"

// Code says why a server is refused, for the refusals on which it or a command acts. Hellos and a server's status carry it. It is empty
// for any other refusal.
type Code string

// The codes.
const (
	OlderCopy  Code = "older_copy"   // its data directory was replaced by an older copy, so it must stop for good
	Replaced   Code = "replaced"     // its vote has gone to another data directory
	NotAMember Code = "not_a_member" // it knows that it was removed
	NotInTable Code = "not_in_table" // only its own node table lists it
	NoToken    Code = "no_token"
	BadToken   Code = "bad_token"
)

// Coded is an error that refuses a server.
type Coded interface {
	error
	Refuses() (server uint32, why Code)
}

// New returns a Coded error.
func New(refused uint32, why Code, text string) error { return &coded{refused, why, text} }

type coded struct {
	refused uint32
	why     Code
	text    string
}

func (e *coded) Error() string           { return e.text }
func (e *coded) Refuses() (uint32, Code) { return e.refused, e.why }

// CodeFor returns why an error refuses the given server. It is empty if the error is about another one.
func CodeFor(err error, server uint32) Code {
	if e, isCoded := errors.AsType[Coded](err); isCoded {
		if refused, why := e.Refuses(); refused == server {
			return why
		}
	}
	return ""
}
