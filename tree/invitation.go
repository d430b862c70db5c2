package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

// CreatesEphemeralInvitation reports whether a write creates an invitation whose token may copy the data.
func CreatesEphemeralInvitation(op wire.OpCode, body []byte) bool {
	if !bytes.Contains(body, []byte(PathInvitations)) { // saves other writes the decoding, which allocates
		return false
	}
	txn := Transaction{Body: body}
	txn.Op, _ = OpFor(op)
	for s := range txn.Steps {
		if s.Flags.Ephemeral() && bytes.HasPrefix(s.Path, []byte(PathInvitations)) {
			return true
		}
	}
	return false
}
