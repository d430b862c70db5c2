package tree

// Refusal says why a leader has refused a transaction. The leader proposes it all the same, with the Refusal as its whole body.
// No operation can decode that, so it fails alike on servers of every version, and the client gets its error in order.
type Refusal byte

// The refusals.
const (
	RefusedTooLong Refusal = iota // the transaction does not fit into a record
	RefusedGrowth                 // the tree has reached the leader's limit
	RefusedWrap                   // it would make a version -1

	// Servers up to 0.4.0 do not know the following, and answer with a marshalling error.

	RefusedReserve   // the session may use the reserve of a full tree, but other sessions have used it up
	RefusedShare     // it would create an ephemeral znode or a container, but the session has used up its share of the reserve
	RefusedOvertaken // it would attach a session, but its origin did not know the latest attach of that session
)

// Refuse returns a transaction that fails in the place of an encoded one; nil if that is malformed.
func Refuse(encoded []byte, why Refusal) []byte {
	var txn Transaction
	if DecodeTransaction(encoded, &txn) != nil {
		return nil
	}
	txn.Identities, txn.Body = Identities{}, []byte{byte(why)}
	return AppendTransaction(nil, &txn)
}

// Refused returns why the leader has refused a transaction that failed with ErrMarshalling, if it has.
func (txn *Transaction) Refused() (Refusal, bool) {
	if len(txn.Body) != 1 {
		return 0, false
	}
	return Refusal(txn.Body[0]), true
}
