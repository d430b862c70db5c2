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
	if errors.As(err, &code) && err.Error() == code.Error() && phrases[code] != "" {
		return phrases[code]
	}
	return err.Error()
}

// InWords wraps err so that its text is that of Describe. Use it when an error that may be a bare code becomes part of
// a longer message. Do not return its result directly where programs may compare the error with ==.
func InWords(err error) error { return describedError{err} }

type describedError struct{ error }

func (e describedError) Error() string { return Describe(e.error) }
func (e describedError) Unwrap() error { return e.error }

var phrases = map[wire.ErrorCode]string{
	wire.ErrRuntimeInconsistency:    "not done because another operation of the multi failed",
	wire.ErrConnectionLoss:          "connection lost, the outcome is unknown",
	wire.ErrMarshalling:             "malformed request, or refused at a limit of the server (its log says which)",
	wire.ErrUnimplemented:           "not supported by the server",
	wire.ErrOperationTimeout:        "timed out",
	wire.ErrBadArguments:            "invalid arguments",
	wire.ErrNewConfigNoQuorum:       "the new configuration has no quorum of connected servers",
	wire.ErrReconfigInProgress:      "another reconfiguration is in progress",
	wire.ErrNoNode:                  "node does not exist",
	wire.ErrNoAuth:                  "permission denied",
	wire.ErrBadVersion:              "version does not match",
	wire.ErrNoChildrenForEphemerals: "ephemeral nodes cannot have children",
	wire.ErrNodeExists:              "node already exists",
	wire.ErrNotEmpty:                "node has children",
	wire.ErrSessionExpired:          "session expired",
	wire.ErrInvalidACL:              "invalid ACL",
	wire.ErrAuthFailed:              "authentication failed",
	wire.ErrSessionMoved:            "session moved to another server",
	wire.ErrNotReadOnly:             "server is read-only",
	wire.ErrEphemeralOnLocalSession: "ephemeral nodes need a global session",
	wire.ErrNoWatcher:               "no such watch",
	wire.ErrReconfigDisabled:        "reconfiguration is disabled",
	wire.ErrQuotaExceeded:           "quota exceeded",
	wire.ErrThrottledOp:             "server is overloaded",
	wire.ErrReplyTooLarge:           "the reply exceeds this client's limit",
	wire.ErrDoneReplyTooLarge:       "done, but the reply exceeds this client's limit",
	wire.ErrLimitExceeded:           "more nodes than the limit, nothing was done",
	wire.ErrNodeReplaced:            "node was deleted and created again",
	wire.ErrMirrorBehind:            "the copy has not caught up yet",
	wire.ErrNeedsTLS:                "the servers encrypt their data, so a copy needs TLS too",

	wire.ErrSessionClosedRequireSASLAuth: "the server only serves authenticated clients",
}
