package refusal

import (
	"cmp"
	"errors"
	"fmt"
	"strings"
)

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

// words has the part of each refusal's text that must stay exactly as it is. A hello or a status without a code is recognized by these
// words, and the programs that send none look for them. %d stands for the refused server.
var words = map[Code]string{
	OlderCopy:  "the data directory of server %d was replaced by an older copy",
	Replaced:   "the vote of server %d has gone to another data directory",
	NotAMember: "this server is not a member of its cluster",
	NotInTable: "server %d is not in this server's node table",
	NoToken:    "server %d is not a member and has no token",
	BadToken: "the token is not valid: another server has used it, it has expired, or it belongs to another cluster; " +
		"'zabkeeper node invite' prints a new one",
}

// Words returns what the text of a refusal with this code must contain.
func (c Code) Words(refused uint32) string {
	return strings.Replace(words[c], "%d", fmt.Sprint(refused), 1)
}

// InWords returns the code of a text that has come without one.
func InWords(text string, refused uint32) Code {
	for _, c := range []Code{OlderCopy, Replaced, NotAMember, NotInTable, NoToken, BadToken} {
		if strings.Contains(text, c.Words(refused)) {
			return c
		}
	}
	return ""
}

// InStatus returns the code that a server reports about itself, given the fields of its status.
func InStatus(code, why string, server uint32) Code { return cmp.Or(Code(code), InWords(why, server)) }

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
