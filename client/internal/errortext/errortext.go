// Package errortext puts the protocol's error codes into words, for the client and its recipes.
//
// Contract: it changes only the text of an error. errors.Is and errors.As find what they found before.
package errortext

import (
	"errors"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Describe returns the words for a bare error code, and the text of any other error.
func Describe(err error) string {
	var code wire.ErrorCode
	if errors.As(err, &code) && err.Error() == code.Error() {
		return code.LogValue().String()
	}
	return err.Error()
}

// InWords wraps err so that its text is that of Describe. Use it when an error that may be a bare code becomes part of
// a longer message. Do not return its result directly where programs may compare the error with ==.
func InWords(err error) error { return describedError{err} }

type describedError struct{ error }

func (e describedError) Error() string { return Describe(e.error) }
func (e describedError) Unwrap() error { return e.error }
