package peer

import (
	"context"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
)

// A command such as 'backup create' may run where no server can connect to it. So the command also opens the connection
// on which a server sends to it: the return connection. A return connection has the same TLS, login and hellos as any
// other, and Options.CheckHello decides whether to accept it.
//
// Whoever opens a return connection gets the messages for the number that it claims. So a server uses one only for a
// peer that has no address (no Addresses), and always dials a peer that has one
// (design note "A backup opens its own connections").

// serveWithReturnConnection is like electionSender.sendUntilDisconnected, but for a peer that waits for a return connection. It
// keeps the return connection only as long as c lasts, because after a reconnect the peer may run a release that does not support return
// connections.
func (s *electionSender) serveWithReturnConnection(c *connection, address string) {
	ctx, cancel := context.WithCancel(s.ctx)
	var receiving sync.WaitGroup
	receiving.Go(func() { s.receiveOnReturnConnection(ctx, address) })
	s.sendUntilDisconnected(c)
	cancel()
	receiving.Wait()
}

// receiveOnReturnConnection receives the peer's messages until ctx ends.
func (s *electionSender) receiveOnReturnConnection(ctx context.Context, address string) {
	var retry backoff
	for ctx.Err() == nil {
		if c, h, err := s.t.connect(ctx, s.peer.ID, address, portReturn); err == nil {
			started := time.Now()
			undo := closeOnCancel(ctx, c)
			s.t.serveIncomingElectionConn(c, h)
			undo()
			if time.Since(started) > stableAfter {
				retry.reset()
			}
		}
		sleepUnlessSignaled(ctx, retry.next(), nil)
	}
}

// serveElectionPort serves a connection that server_port has accepted.
func (t *Transport) serveElectionPort(c *connection, h Hello) {
	if !h.Receives {
		t.serveIncomingElectionConn(c, h)
		return
	}
	// If SetPeers has not listed the caller yet, close the connection; the caller tries again.
	if s := t.roster.Load().senders[h.Server]; s == nil || !s.adoptReturnConnection(c) {
		socket.Abort(c)
	}
}

// adoptReturnConnection makes a return connection replace the present one, and reports whether it did.
func (s *electionSender) adoptReturnConnection(c *connection) bool {
	if len(s.peer.Addresses) > 0 {
		return false
	}
	signal(s.reconnect)
	select {
	case s.returns <- c:
		return true
	case <-s.ctx.Done():
	case <-time.After(handshakeTimeout):
	}
	return false
}

// sendOnReturnConnections is used for a peer that has no address, and so cannot be dialed. It sends on each return
// connection that the peer opens.
func (s *electionSender) sendOnReturnConnections() {
	for {
		select {
		case c := <-s.returns:
			select {
			case <-s.reconnect: // the signal was meant for the previous connection
			default:
			}
			s.dropQueued()
			s.setPeerIncarnation(&Hello{Incarnation: c.incarnation, Present: c.present})
			s.sendUntilDisconnected(c)
		case <-s.ctx.Done():
			return
		}
	}
}
