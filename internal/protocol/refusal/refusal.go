// Package refusal defines the error for a hello, the handshake between two servers, that one of them refuses.
//
// A refusal appears in several forms: in the log, in the hello that is sent back, and in the server's status. Error
// stores the parts separately, so that no caller has to parse them out of a text.
package refusal

import (
	"errors"
	"fmt"
)

// ErrHello matches every Error. Package peer exports it under the same name.
var ErrHello = errors.New("peer: hello refused")

// Error is a refused hello.
type Error struct {
	// By is the number of the server that has refused this one, if Remote is set.
	By uint32
	// Remote is set if the other server has refused this one. Reason then has only the code and the text that it sent.
	Remote bool
	Reason error
}

// Errorf returns this server's refusal of another one.
func Errorf(format string, args ...any) error { return &Error{Reason: fmt.Errorf(format, args...)} }

// By returns the refusal that another server has sent.
func By(server uint32, reason error) error { return &Error{By: server, Remote: true, Reason: reason} }

func (e *Error) Error() string { return "peer: hello " + e.summary() }

// Unwrap returns ErrHello and the reason.
func (e *Error) Unwrap() []error { return []error{ErrHello, e.Reason} }

func (e *Error) summary() string {
	if e.Remote {
		return fmt.Sprintf("refused by server %d: %v", e.By, e.Reason)
	}
	return "refused: " + e.Reason.Error()
}

// Summary says who has refused a hello, and why. For another error it returns the whole text.
func Summary(err error) string {
	e, is := errors.AsType[*Error](err)
	if !is {
		return err.Error()
	}
	return e.summary()
}

// OwnReason says why this server has refused a hello. For another error it returns the whole text.
func OwnReason(err error) string {
	e, is := errors.AsType[*Error](err)
	if !is || e.Remote {
		return err.Error()
	}
	return e.Reason.Error()
}
