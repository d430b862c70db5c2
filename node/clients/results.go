package clients

import (
	"time"

	"github.com/zabkeeper/zabkeeper/node/latency"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The event loop calls these methods with the results of the records that it applies, and then Flush.

// Reply implements replica.Sink.
func (s *Service) Reply(req uint64, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	s.locals.finished(txn)
	c := s.findForReply(tree.RequestConnection(req))
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch txn.Op {
	case tree.OpCreateSession:
		c.onSessionResult(res)
	case tree.OpAttachSession:
		if why, refused := txn.Refused(); refused && why == tree.RefusedOvertaken {
			c.onStaleAttach()
		} else {
			s.Counters.Renewed.Add(1)
			c.onSessionResult(res)
		}
	default:
		if s.opt.Audit != nil {
			c.audit(txn, res)
		}
		if res.Failed() {
			c.refusedWrite(txn, res)
		} else {
			c.noteGrowth(res)
		}
		c.cost = 0
		c.complete(tree.RequestSequence(req), z, res)
		s.spent += c.cost
	}
	s.markDirty(c)
}

// WatchEvent implements tree.EventSink.
func (s *Service) WatchEvent(w tree.WatcherID, ev *tree.Event) {
	if s.event != ev {
		s.countEvent()
		s.event = ev
	}
	s.notified++
	s.spent += eventCost
	if c := s.directory.find(uint64(w)); c != nil {
		c.mu.Lock()
		c.event(ev)
		s.markDirty(c)
		c.mu.Unlock()
	}
}

// countEvent notes how many clients the last event was for.
func (s *Service) countEvent() {
	if s.event == nil {
		return
	}
	s.Counters.Watchers[s.event.Type].Add(s.notified)
	s.event = nil
	s.notified = 0
}

// SessionMoved implements replica.Sink.
func (s *Service) SessionMoved(session uint64, owner zxid.ServerID, req uint64) {
	var c *Conn
	if owner == s.opt.Server {
		c = s.directory.find(tree.RequestConnection(req))
	}
	old := s.directory.attach(session, c)
	if old != nil && old != c {
		s.closeOnFlush(old)
	}
}

// SessionClosed implements replica.Sink.
func (s *Service) SessionClosed(res *tree.Result) {
	c := s.directory.attach(res.Session.ID, nil)
	s.auditEnd(c, res)
	if c != nil {
		s.closeOnFlush(c)
	}
}

// findForReply returns the connection with this id, or nil. A batch usually has several writes of a connection in a row, and only the
// first needs the directory's lock. As with the directory, the connection may have been closed by the time that the caller locks it.
func (s *Service) findForReply(id uint64) *Conn {
	if n := len(s.dirty); n > 0 && s.dirty[n-1].id == id {
		return s.dirty[n-1]
	}
	return s.directory.find(id)
}

// Spent implements replica.Sink.
func (s *Service) Spent() int {
	spent := s.spent
	s.spent = 0
	return spent
}

// waitForIndex makes c continue when a read index covers its sync. c.mu is held.
func (s *Service) waitForIndex(c *Conn) {
	if c.waitsForIndex {
		return
	}
	c.waitsForIndex = true
	s.indexLock.Lock()
	s.awaitingIndex = append(s.awaitingIndex, c)
	s.indexLock.Unlock()
}

// ReadIndexReached answers the syncs up to this round.
func (s *Service) ReadIndexReached(round uint64) {
	s.reachedRound.Store(round)
	s.ReadIndexConfirmed(round)
	s.reports.reach(round)
	s.indexLock.Lock()
	conns := s.awaitingIndex
	s.awaitingIndex = nil
	s.indexLock.Unlock()
	for _, c := range conns {
		c.mu.Lock()
		c.waitsForIndex = false
		if c.stage < draining {
			c.advance()
			if c.queue.allSyncs > 0 {
				s.waitForIndex(c)
			}
		}
		s.markDirty(c)
		c.mu.Unlock()
	}
}

// closeOnFlush closes a connection after the next Flush has sent its output.
func (s *Service) closeOnFlush(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeWhenSent()
	s.markDirty(c)
}

// batchTime returns when the first write since the last Flush was answered. The replies of a batch leave together, so one reading
// of the clock serves for all.
func (s *Service) batchTime() time.Duration {
	if s.batchAt == 0 {
		s.batchAt = s.host.Now()
	}
	return s.batchAt
}

// markDirty adds c to the connections that the next Flush sends to. c.mu is held.
func (s *Service) markDirty(c *Conn) {
	if !c.scheduled {
		c.scheduled = true
		s.dirty = append(s.dirty, c)
	}
}

// flushAtOnce is the number of connections up to which the event loop sends replies itself.
const flushAtOnce = 4

// Flush sends new output. For a few connections it does so at once; otherwise the sender does it, so that the
// next batch need not wait. busy reports that another batch is waiting.
func (s *Service) Flush(busy bool) {
	if s.writes.Count > 0 {
		s.Counters.Writes.MergeAll(&s.writes)
		s.writes = latency.Histogram{}
	}
	s.countEvent()
	s.writtenBytes.flush()
	s.batch = nil
	s.batchAt = 0
	switch {
	case len(s.dirty) == 0:
		return
	case len(s.dirty) <= flushAtOnce && !busy:
		for _, c := range s.dirty {
			c.send()
		}
	default:
		s.senders.replies.Add(s.dirty...)
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
}
