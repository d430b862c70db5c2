package tree

// requestSequenceBits is how many low bits of Transaction.Request hold the sequence number within the connection. The
// other bits hold the connection's number.
const requestSequenceBits = 16

// RequestNumber returns the number by which a server finds the client that waits for a transaction.
// It contains the connection, because a session's writes are applied only if they come from the
// connection that the session is attached to.
func RequestNumber(connection, sequence uint64) uint64 {
	return connection<<requestSequenceBits | RequestSequence(sequence)
}

// RequestConnection returns the connection that a request came from.
func RequestConnection(request uint64) uint64 { return request >> requestSequenceBits }

// RequestSequence returns the sequence number of a request within its connection.
func RequestSequence(request uint64) uint64 { return request & (1<<requestSequenceBits - 1) }
