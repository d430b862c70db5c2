package wire

import (
	"bytes"
	"fmt"
	"strconv"
)

// The operations that ZooKeeper does not have. ZooKeeper answers an unknown number with
// ErrUnimplemented and closes the connection, so clients read PathExtensions first.
// docs/internals/extension-records.md describes the records.
const (
	OpLinearizable    OpCode = 2000 // contains a read, which sees everything committed before the request
	OpListPage        OpCode = 2001
	OpDeleteRecursive OpCode = 2002 // alone or in a multi
	OpCreateParents   OpCode = 2003 // alone or in a multi
	OpCheckNotExists  OpCode = 2004 // in a multi only
	OpCheckCzxid      OpCode = 2005 // in a multi only
	OpSetReplyLimit   OpCode = 2006
	OpMirror          OpCode = 2007 // for operators: makes this cluster a copy of another one
	OpCopy            OpCode = 2008 // for operators and backups: reads a piece of the snapshots or the log
)

// The error codes that the extension operations add. ZooKeeper does not have these codes.
const (
	ErrReplyTooLarge     ErrorCode = -2001 // the reply to a read exceeds the client's limit
	ErrLimitExceeded     ErrorCode = -2002 // a limit was exceeded; nothing was changed
	ErrNodeReplaced      ErrorCode = -2003 // the node is not the one with that czxid
	ErrDoneReplyTooLarge ErrorCode = -2004 // a write succeeded, but its reply exceeds the client's limit
	ErrMirrorBehind      ErrorCode = -2005 // the copy is incomplete, or its epoch is not above the original cluster's
	ErrNeedsTLS          ErrorCode = -2006 // the servers encrypt their data, and this connection does not
)

// PathExtensions is the znode that lists a server's extensions. It appears in no list of children and in no count. Its
// czxid is 0, which distinguishes it from a znode that a client has created at that path in ZooKeeper.
const PathExtensions = "/zookeeper/extensions"

const extensionFirst = OpLinearizable

// Extensions is a set of extension operations.
type Extensions uint32

// ExtensionsOf returns the set of the given operations. It ignores those whose numbers are outside the range of
// extensions.
func ExtensionsOf(ops ...OpCode) Extensions {
	var e Extensions
	for _, op := range ops {
		if i := op - extensionFirst; i >= 0 && i < 32 {
			e |= 1 << i
		}
	}
	return e
}

// Has reports whether e contains all the given extensions.
func (e Extensions) Has(want Extensions) bool { return e&want == want }

// AppendExtensions appends the data of PathExtensions: a line for each extension, with its name
// and, if it is an operation, its number.
func AppendExtensions(dst []byte) []byte {
	for i, o := range extensionOperations {
		dst = fmt.Appendf(dst, "%s %d\n", o.name, int(extensionFirst)+i)
	}
	return append(dst, "sequence64\n"...)
}

// ParseExtensions parses the data of PathExtensions. It accepts unknown lines, which come from newer servers.
func ParseExtensions(text []byte) Extensions {
	var e Extensions
	for line := range bytes.Lines(text) {
		_, number, _ := bytes.Cut(bytes.TrimSpace(line), []byte(" "))
		if op, err := strconv.ParseInt(string(number), 10, 32); err == nil {
			e |= ExtensionsOf(OpCode(op))
		}
	}
	return e
}

// Names returns the names of the operations in e that this program knows.
func (e Extensions) Names() []string {
	names := []string{}
	for i, o := range extensionOperations {
		if e.Has(1 << i) {
			names = append(names, o.name)
		}
	}
	return names
}
