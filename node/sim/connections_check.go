package sim

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// droppedConn is a connection that its client has dropped. Its server may not know yet.
type droppedConn struct {
	sock    *socket
	session int64
	moved   zxid.Zxid // when the session moved to another connection; 0 if it has not
	overdue bool      // at the previous check, it was already due to be closed by the server
	lastOut int64     // the value of sock.lastOut at the previous check
}

// noteSessionMoved records that a client has resumed its session on a new connection. The move was committed no later than
// the given zxid.
func (ch *checker) noteSessionMoved(c *client, at zxid.Zxid) {
	for i := range ch.droppedConns {
		if dropped := &ch.droppedConns[i]; dropped.sock.c == c && dropped.session == c.session && dropped.moved == 0 {
			dropped.moved = at
		}
	}
}

// checkMovedSessionConnsClosed checks once a second that every session has one connection. When a server learns that a session has
// moved, it must close the old connection after sending the last replies. A slow server may need a second for that
// (rule one-connection-per-session).
func (ch *checker) checkMovedSessionConnsClosed() {
	gone := func(dropped droppedConn) bool {
		return dropped.sock.ended || dropped.sock.closed || !dropped.sock.task.alive()
	}
	ch.droppedConns = slices.DeleteFunc(ch.droppedConns, gone)
	for i := range ch.droppedConns {
		dropped := &ch.droppedConns[i]
		s, wasOverdue := dropped.sock.s, dropped.overdue
		dropped.overdue = dropped.moved != 0 && s.state.Applied() >= dropped.moved && len(dropped.sock.unsent) == 0 &&
			!s.isStalled(eventLoop, "sender") && !dropped.sock.task.stalled()
		stillSends := dropped.sock.lastOut != dropped.lastOut // a replay of watch events is sent one buffer at a time
		dropped.lastOut = dropped.sock.lastOut
		if dropped.overdue && wasOverdue && !stillSends {
			ch.w.fail("server %d has applied %s but keeps a connection that session %x left before %s "+
				"(one-connection-per-session)", s.id, s.state.Applied(), uint64(dropped.session), dropped.moved)
		}
	}
}
