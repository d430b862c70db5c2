package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/sidecar"
	"github.com/zabkeeper/zabkeeper/tree"
)

// A balancer can carry a connection from one server to another; see package sidecar. Conn.carried is nil unless it has offered that.

// noteOffer reads the bytes after a connect request.
func (c *Conn) noteOffer(rest []byte) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.carried = sidecar.New(rest, sidecar.Parts{
		State:   c.s.state,
		Who:     &c.who,
		Out:     &c.out,
		Feed:    &c.feed,
		Watcher: &c.watcher,
		Owed:    &c.reconnect,
	})
}

// refuseContinuation answers a balancer that this server cannot continue its connection, and reports whether it did.
func (c *Conn) refuseContinuation() bool {
	if c.carried == nil {
		return false
	}
	c.s.state.RLock()
	defer c.s.state.RUnlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.carried.MayAttach(c.attempt.Wanted()) {
		return false
	}
	c.answerConnect(&tree.Session{})
	return true
}

// refreshPosition keeps the balancer of a quiet connection up to date. Only the event loop calls it. mu is held.
func (c *Conn) refreshPosition(now time.Duration) {
	if c.carried == nil || c.stage >= flushing {
		return
	}
	if told := c.carried.Refresh(now); told {
		c.sendSoon()
	}
}

// sendSoon has a sender send the output. mu is held.
func (c *Conn) sendSoon() {
	if !c.scheduled {
		c.scheduled = true
		c.s.senders.answers.Add(c)
	}
}

// ResultBytes returns the memory of the recent results. The caller holds no lock.
func (s *Service) ResultBytes() int64 {
	s.state.RLock()
	defer s.state.RUnlock()
	return s.state.Current().Results.Bytes()
}
