package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/sidecar"
	"github.com/zabkeeper/zabkeeper/tree"
)

// A sidecar can move a client's connection from one server to another; see package sidecar. Conn.sidecar is nil unless
// a sidecar has offered to do that.

// parseSidecarOffer looks for a sidecar's offer in the bytes after a connect request.
func (c *Conn) parseSidecarOffer(rest []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sidecar = sidecar.ParseOffer(rest, sidecar.Parts{
		State:   c.s.state,
		Who:     &c.client,
		Out:     &c.out,
		Feed:    &c.feed,
		Watcher: &c.watcher,
		Owed:    &c.reconnect,
	})
}

// refuseIfSidecarCannotResume refuses a sidecar's connect request if this server cannot resume the connection, and reports
// whether it did.
func (c *Conn) refuseIfSidecarCannotResume() bool {
	if c.sidecar == nil {
		return false
	}
	c.s.state.RLock()
	defer c.s.state.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.sidecar.MayTakeOverSession(c.attempt.RequestedSession()) {
		return false
	}
	c.answerConnect(&tree.Session{})
	return true
}

// sendResumeZxidIfDue periodically tells the sidecar of an idle connection the zxid from which another server could resume
// it. Only the event loop calls it. mu is held.
func (c *Conn) sendResumeZxidIfDue(now time.Duration) {
	if c.sidecar == nil || c.stage >= flushing {
		return
	}
	if told := c.sidecar.SendPositionIfDue(now); told {
		c.sendSoon()
	}
}

// sendSoon has a sender send the output. mu is held.
func (c *Conn) sendSoon() {
	if !c.scheduled {
		c.scheduled = true
		c.s.senders.replies.Enqueue(c)
	}
}

// ResultHistoryBytes returns the memory of the results of recent writes, which the server keeps to resume connections. The
// caller holds no lock.
func (s *Service) ResultHistoryBytes() int64 {
	s.state.RLock()
	defer s.state.RUnlock()
	return s.state.Current().Results.Bytes()
}
