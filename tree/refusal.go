package tree

// Refusal says why a leader has refused a transaction. The leader proposes it all the same, with the Refusal as its whole body.
// No operation can decode that, so it fails alike on servers of every version, and the client gets its error in order.
type Refusal byte

// The refusals.
const (
	RefusedTooLong Refusal = iota // for a record
	RefusedGrowth                 // the tree has reached the leader's limit
	RefusedWrap                   // it would make a version -1
	// RefusedReserve is for a lock or a registration, when other sessions have used up the reserve of a full tree. Servers up to 0.4.0
	// do not know it, and answer with a marshalling error.
	RefusedReserve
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
