package tree

import "github.com/zabkeeper/zabkeeper/wire"

// LocalSessionBit is set in the ids of sessions that began as local ones, known only to one server and created without
// a transaction. Other sessions normally lack the bit, because their id is a zxid, and epochs have only 31 bits. The
// exception is a session taken over from a ZooKeeper whose server number is above 127.
const LocalSessionBit uint64 = 1 << 63

// IsLocalSession reports whether the session with this id may have begun as a local one. The tree contains a session
// only once it is global.
func IsLocalSession(id uint64) bool { return id&LocalSessionBit != 0 }

// checkLocalOwner checks a write whose session was local when the client sent it. A local session stays on one server,
// and a server's writes keep their order, so the write cannot be a late one from a server that the session has left.
// But if the session table has the session (s is not nil), it has since become global and may have moved, so the write
// is refused.
func checkLocalOwner(id uint64, s *session) wire.ErrorCode {
	switch {
	case !IsLocalSession(id):
		return wire.ErrSessionExpired
	case s != nil:
		return wire.ErrSessionMoved
	}
	return wire.OK
}

// CreatesEphemeral reports whether a client's write creates an ephemeral node, alone or in a multi.
func CreatesEphemeral(op wire.OpCode, body []byte) bool {
	txn := Transaction{Body: body}
	txn.Op, _ = OpFor(op)
	for s := range txn.Steps {
		if s.Flags.Ephemeral() {
			return true
		}
	}
	return false
}
