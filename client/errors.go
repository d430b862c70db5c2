package client

import (
	"errors"
	"strings"

	"github.com/zabkeeper/zabkeeper/client/internal/errortext"
	"github.com/zabkeeper/zabkeeper/wire"
)

// The errors that a server returns. The client returns two of them on its own:
// ErrConnectionLoss when the outcome of a request is unknown, and ErrSessionExpired
// for every call after the session expired.
const (
	ErrConnectionLoss          = wire.ErrConnectionLoss
	ErrMarshalling             = wire.ErrMarshalling
	ErrUnimplemented           = wire.ErrUnimplemented
	ErrOperationTimeout        = wire.ErrOperationTimeout
	ErrBadArguments            = wire.ErrBadArguments
	ErrNewConfigNoQuorum       = wire.ErrNewConfigNoQuorum
	ErrReconfigInProgress      = wire.ErrReconfigInProgress
	ErrNoNode                  = wire.ErrNoNode
	ErrNoAuth                  = wire.ErrNoAuth
	ErrBadVersion              = wire.ErrBadVersion
	ErrNoChildrenForEphemerals = wire.ErrNoChildrenForEphemerals
	ErrNodeExists              = wire.ErrNodeExists
	ErrNotEmpty                = wire.ErrNotEmpty
	ErrSessionExpired          = wire.ErrSessionExpired
	ErrInvalidACL              = wire.ErrInvalidACL
	ErrAuthFailed              = wire.ErrAuthFailed
	ErrNotReadOnly             = wire.ErrNotReadOnly
	ErrNoWatcher               = wire.ErrNoWatcher
	ErrReconfigDisabled        = wire.ErrReconfigDisabled
	ErrQuotaExceeded           = wire.ErrQuotaExceeded
	ErrThrottledOp             = wire.ErrThrottledOp
	// ErrAuthRequired means that the server only serves authenticated clients.
	ErrAuthRequired = wire.ErrSessionClosedRequireSASLAuth
)

// The errors of extensions that ZooKeeper does not have.
const (
	ErrReplyTooLarge     = wire.ErrReplyTooLarge     // a read whose reply exceeds Options.ReplyBytesMax
	ErrDoneReplyTooLarge = wire.ErrDoneReplyTooLarge // a write that succeeded, but its reply is too large
	ErrLimitExceeded     = wire.ErrLimitExceeded     // more znodes than the limit; nothing was done
	ErrNodeReplaced      = wire.ErrNodeReplaced      // the znode was deleted and created again
	// ErrMirrorBehind means that a mirror has not caught up with its source cluster, or that its epoch is not yet higher
	// than the source's.
	ErrMirrorBehind = wire.ErrMirrorBehind
)

var (
	// ErrClosed is returned by every call after Close.
	ErrClosed = errors.New("client is closed")
	// ErrTooLarge is returned for a request so large that a server would close the connection.
	ErrTooLarge = errors.New("request is larger than a server accepts")
	// ErrProtocol is returned for a reply that violates the protocol.
	ErrProtocol = errors.New("server broke the protocol")
	// ErrNotSent wraps the error of a context that ended before the request was sent:
	// the request was not carried out and never will be.
	ErrNotSent = errors.New("not connected to any server; nothing was sent")
	// ErrNotServing is why a connection to a server without a leader fails.
	ErrNotServing = errors.New("the server is not serving clients: it closed the connection")
	// ErrOptions reports unusable Options or an unusable connect string.
	ErrOptions = errors.New("invalid client settings")
)

// errPath is an ErrBadArguments with a better message.
var errPath error = pathError{}

type pathError struct{}

func (pathError) Error() string { return "not a valid name of a node" }
func (pathError) Unwrap() error { return ErrBadArguments }

// OpError says which operation on which path failed.
type OpError struct {
	Op   string
	Path string
	Err  error
}

// Error returns the operation, the path and the cause.
func (e *OpError) Error() string {
	s := e.Op
	if e.Path != "" {
		s += " " + e.Path
	}
	if parent := e.missingParent(); parent != "" {
		return s + ": parent " + parent + " does not exist; create it first, or set CreateOptions.Parents"
	}
	s += ": " + Describe(e.Err)
	// This advice is added here rather than to Err, because programs compare Err with ==.
	if e.Op == "create" && errors.Is(e.Err, ErrUnsupported) {
		s += "; set Options.StepwiseParents to create the parents one by one"
	}
	return s
}

// missingParent returns the parent's path if a create has failed because the parent does not exist, and otherwise "". A
// missing chroot has its own error.
func (e *OpError) missingParent() string {
	lastSlash := strings.LastIndexByte(e.Path, '/')
	if e.Op != "create" || e.Err != error(ErrNoNode) || lastSlash <= 0 { //nolint:errorlint // a wrapped code has its own text
		return ""
	}
	return e.Path[:lastSlash]
}

// Unwrap returns the cause.
func (e *OpError) Unwrap() error { return e.Err }

// Describe returns a readable message for err, including the protocol's error codes. Event.Err and the errors of
// recipes can be bare error codes, so that programs can compare them with ==.
func Describe(err error) string { return errortext.Describe(err) }
