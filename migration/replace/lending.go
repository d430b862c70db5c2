package replace

import (
	"context"
	"io"
	"net"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/migration/learner"
	"github.com/zabkeeper/zabkeeper/migration/standin"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
)

// borrower is a server that has connected to this stand-in's port for followers. If this stand-in has a newer history
// than all ZooKeepers, it leads temporarily to pass that history on ("lends" it), and the borrower gets the
// transactions that it lacks.
type borrower struct {
	*learner.Conversation
	sends chan standin.Send
}

const (
	borrowerQueueMax = 1000 // how many sends may queue up while a borrower does not read
	borrowersMax     = 300
)

// acceptBorrower serves a connection that another server has opened to the port for followers.
func (s *server) acceptBorrower(conn net.Conn) {
	id := s.lastBorrowerID.Add(1)
	s.background.Go(func() {
		defer s.borrowerCount.Add(-1)
		if s.borrowerCount.Add(1) > borrowersMax {
			socket.Abort(conn)
			return
		}
		defer context.AfterFunc(s.ctx, func() { socket.Abort(conn) })()
		defer func() { socket.Abort(conn) }()
		if conn.SetDeadline(time.Time{}) != nil {
			return
		}
		b := &borrower{learner.Answer(conn, s.ensemble.silenceLimit(s.ensemble.InitLimit, initTicks)),
			make(chan standin.Send, borrowerQueueMax)}
		s.links.post(func(s *server) { s.borrowers[id] = b })
		ended := make(chan struct{})
		s.background.Go(func() { b.send(s, ended) })
		for {
			p, err := b.Receive()
			if err != nil {
				break
			}
			s.links.post(func(s *server) { s.core.ReceiveFrom(id, p) })
		}
		close(ended)
		s.links.post(func(s *server) {
			delete(s.borrowers, id)
			s.core.Gone(id)
		})
	})
}

// lend passes on what the core sends to borrowers.
func (s *server) lend() {
	for _, out := range s.core.Sends() {
		b := s.borrowers[out.Link]
		if b == nil {
			continue
		}
		// Close the connection at once, bypassing the queue, because a borrower that reads a tree slowly would hold up
		// writes.
		if out.Close {
			_ = b.Close()
			continue
		}
		select {
		case b.sends <- out:
		default:
			_ = b.Close()
		}
	}
}

func (b *borrower) send(s *server, ended <-chan struct{}) {
	for {
		select {
		case out := <-b.sends:
			var err error
			if out.Copy {
				err = s.sendTree(b)
			}
			if err == nil && len(out.Packets) > 0 {
				err = b.Send(out.Packets)
			}
			if err != nil {
				_ = b.Close()
			}
		case <-ended:
			return
		}
	}
}

// sendTree sends ZooKeeper's tree as this server has it.
func (s *server) sendTree(b *borrower) error {
	s.historyMu.RLock()
	defer s.historyMu.RUnlock()
	return b.SendTree(int64(s.last), func(to io.Writer) error {
		_, err := zookeeper.WriteTree(to, s.contents())
		return err
	})
}

// contents returns ZooKeeper's tree as this server has it. The caller holds historyMu.
func (s *server) contents() *zookeeper.Contents {
	return s.state.Tree.ZooKeeperContents(s.last, []byte(s.members), nil)
}
