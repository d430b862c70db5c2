package tree

import (
	"bytes"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Refusal says why the leader has refused a transaction. The leader still proposes the transaction, but replaces its
// whole body with the Refusal. No operation can decode such a body, so the transaction fails in the same way on servers
// of every version, and the client gets its error in order with its other replies.
type Refusal byte

// The refusals.
const (
	RefusedTooLong Refusal = iota // the transaction does not fit into a record
	RefusedGrowth                 // the tree has reached the leader's limit
	RefusedWrap                   // it would make a version -1

	// In the following, the reserve is memory that a full tree keeps for locks, elections and registrations.

	RefusedReserve   // the session may use the reserve, but other sessions have used it up
	RefusedShare     // the session has used up its share of the reserve with its ephemerals and containers
	RefusedOvertaken // it attaches a session, but its origin server did not know of that session's latest move
)

// Refuse returns a replacement for an encoded transaction, which will fail for the given reason. It returns nil if the
// transaction is malformed.
func Refuse(encoded []byte, why Refusal) []byte {
	var txn Transaction
	if DecodeTransaction(encoded, &txn) != nil {
		return nil
	}
	txn.Identities, txn.Body = Identities{}, []byte{byte(why)}
	return AppendTransaction(nil, &txn)
}

// Refused reports whether the leader has refused the transaction, and why. A refused transaction fails with
// ErrMarshalling, so this method tells it from one that is really malformed.
func (txn *Transaction) Refused() (Refusal, bool) {
	if len(txn.Body) != 1 {
		return 0, false
	}
	return Refusal(txn.Body[0]), true
}

// PrematureReconfig returns the body of a reconfig that the leader refuses because its new servers still copy the data. Apply
// reads only the error. The byte after it tells the client's server that the request is worth repeating.
func PrematureReconfig() []byte {
	return append(wire.AppendInt(nil, int32(wire.ErrNewConfigNoQuorum)), 1)
}

// IsPrematureReconfig reports whether txn has the body that PrematureReconfig returns.
func (txn *Transaction) IsPrematureReconfig() bool {
	return txn.Op == OpReconfig && bytes.Equal(txn.Body, PrematureReconfig())
}
