package wire

import (
	"cmp"
	"log/slog"
)

// LogValue returns the code's meaning in words, which is what package slog prints. Error keeps ZooKeeper's name and number.
func (e ErrorCode) LogValue() slog.Value { return slog.StringValue(cmp.Or(phrases[e], e.Error())) }

var phrases = map[ErrorCode]string{
	ErrRuntimeInconsistency:    "not done because another operation of the multi failed",
	ErrConnectionLoss:          "connection lost, the outcome is unknown",
	ErrMarshalling:             "malformed request, or refused at a limit of the server (its log says which)",
	ErrUnimplemented:           "not supported by the server",
	ErrOperationTimeout:        "timed out",
	ErrBadArguments:            "invalid arguments",
	ErrNewConfigNoQuorum:       "the new configuration has no quorum of connected servers",
	ErrReconfigInProgress:      "another reconfiguration is in progress",
	ErrNoNode:                  "node does not exist",
	ErrNoAuth:                  "permission denied",
	ErrBadVersion:              "version does not match",
	ErrNoChildrenForEphemerals: "ephemeral nodes cannot have children",
	ErrNodeExists:              "node already exists",
	ErrNotEmpty:                "node has children",
	ErrSessionExpired:          "session expired",
	ErrInvalidACL:              "invalid ACL",
	ErrAuthFailed:              "authentication failed",
	ErrSessionMoved:            "session moved to another server",
	ErrNotReadOnly:             "server is read-only",
	ErrEphemeralOnLocalSession: "ephemeral nodes need a global session",
	ErrNoWatcher:               "no such watch",
	ErrReconfigDisabled:        "reconfiguration is disabled",
	ErrQuotaExceeded:           "quota exceeded",
	ErrThrottledOp:             "server is overloaded",
	ErrReplyTooLarge:           "the reply exceeds this client's limit",
	ErrDoneReplyTooLarge:       "done, but the reply exceeds this client's limit",
	ErrLimitExceeded:           "more nodes than the limit, nothing was done",
	ErrNodeReplaced:            "node was deleted and created again",
	ErrMirrorBehind:            "the copy has not caught up yet",
	ErrNeedsTLS:                "the servers encrypt their data, so a copy needs TLS too",

	ErrSessionClosedRequireSASLAuth: "the server only serves authenticated clients",
}
