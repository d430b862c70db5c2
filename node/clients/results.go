package clients

import (
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients/internal/audittrail"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// The event loop calls these methods with the results of the records that it applies, and then Flush.

// batch is what the event loop collects while it applies a batch of records, so that it takes each shared lock only
// once.
type batch struct {
	dirty        []*Conn                 // connections with new output
	writes       latency.Histogram       // how long the answered writes took
	writtenBytes counters.NamespaceTally // bytes that the clients of all servers have written
	at           time.Duration           // when the first write was answered; 0 before that

	// spent is the work that replies and events have cost the event loop since the last call of TakeReplyCost, in the units of
	// tree.Result.Cost. The replica adds it to the cost of applying the records, to decide when a step of the event
	// loop has taken long enough.
	spent int
}

// cachedNow returns when the batch's first write was answered. The replies of a batch are sent together, so they share one
// reading of the clock.
func (b *batch) cachedNow(host worker.Host) time.Duration {
	if b.at == 0 {
		b.at = host.Now()
	}
	return b.at
}

// Reply implements replica.Sink.
func (s *Service) Reply(req uint64, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	s.locals.OnWriteFinished(txn)
	c := s.connByID(tree.RequestConnection(req))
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
		if c.deferReconfigIfPremature(txn, res) {
			return
		}
		s.processWriteResult(c, txn, res)
		c.cost = 0
		c.answerAppliedWrite(tree.RequestSequence(req), z, res)
		s.batch.spent += c.cost
	}
	s.markDirty(c)
}

// processWriteResult audits and counts the result of a client's write. If the write has failed, it may replace the error by one
// that the client's library can handle. c.mu is held.
func (s *Service) processWriteResult(c *Conn, txn *tree.Transaction, res *tree.Result) {
	audited := txn.Format3 && c.client.ReportLateRefusal(txn, res)
	if s.audit != nil && !audited {
		s.audit.LogTransaction(c.client.AuditActor(), txn, res)
	}
	if res.Failed() {
		if res.FullQuota != "" {
			s.fullQuotas.Add(res.FullQuota, s.host.Now())
		}
		t := s.state.Current().Tree
		reconnectLater := c.dialect.LogAndTranslateFailure(txn, res, t)
		if reconnectLater {
			c.disconnectWhenTreeHasSpace(t.Bytes())
		}
		return
	}
	if res.Grown != 0 {
		c.treeGrowth.Add(res.Grown)
	}
	if res.OverQuota != "" {
		c.client.LogRefusal(clientlog.SoftQuotaExceeded, clientlog.Details{Path: res.OverQuota})
	}
}

// OnWriteApplied implements replica.Sink.
func (s *Service) OnWriteApplied(txn *tree.Transaction, res *tree.Result) {
	if txn.Op == tree.OpMirror { // copying another cluster can change a znode without changing its Stat
		s.replyCache.Clear()
	}
	// Names can come and go faster than the monitor frees their counters, so a new top-level znode makes room for itself.
	if res.Grown > 0 && strings.LastIndexByte(res.Path, '/') == 0 {
		s.batch.writtenBytes.Flush()
		if s.Counters.Namespaces.IsFull() {
			s.Counters.Namespaces.Retain(s.hasNamespace)
		}
	}
	if txn.Op != tree.OpMulti && !txn.Format3 {
		s.batch.writtenBytes.Add(res.Target, res.DataBytes)
		return
	}
	if txn.Op == tree.OpMulti {
		for path, dataBytes := range tree.Writes(txn.Body) {
			s.batch.writtenBytes.Add(path, dataBytes)
		}
		return
	}
	for step := range txn.Steps {
		if !step.IsCheck() {
			s.batch.writtenBytes.Add(step.Path, len(step.Data))
		}
	}
}

// eventCost is what delivering an event to one connection costs the event loop, in the units of tree.Result.Cost.
const eventCost = 2

// WatchEvent implements tree.EventSink.
func (s *Service) WatchEvent(w tree.WatcherID, ev *tree.Event) {
	s.events.CountEvent(ev)
	s.batch.spent += eventCost
	if c := s.conns.Find(uint64(w)); c != nil {
		c.mu.Lock()
		eventWriter{c}.WatchEvent(w, ev)
		s.markDirty(c)
		c.mu.Unlock()
	}
}

// WatchEvents implements tree.BatchSink.
func (s *Service) WatchEvents(w tree.WatcherID, batch *tree.Events) {
	s.batch.spent += s.events.BeginEventBatch(batch.Batch) + eventCost
	c := s.conns.Find(uint64(w))
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.mayStillReply() {
		c.feed.AddBatch(batch)
		c.enforceOutputLimit()
		s.markDirty(c)
	}
}

// SessionMoved implements replica.Sink.
func (s *Service) SessionMoved(session uint64, owner zxid.ServerID, req uint64) {
	var c *Conn
	if owner == s.opt.Server {
		c = s.conns.Find(tree.RequestConnection(req))
	}
	old := s.conns.SwapSessionConn(session, c)
	if old != nil && old != c {
		s.closeOnFlush(old)
	}
}

// SessionClosed implements replica.Sink.
func (s *Service) SessionClosed(res *tree.Result) {
	c := s.conns.SwapSessionConn(res.Session.ID, nil)
	if s.audit != nil && res.Session.Owner == s.opt.Server {
		s.auditSessionEnd(c, res)
	}
	if c != nil {
		s.closeOnFlush(c)
	}
}

// auditSessionEnd records the end of a session, whose connection may be nil.
func (s *Service) auditSessionEnd(c *Conn, res *tree.Result) {
	var who audittrail.Actor
	if c != nil {
		c.mu.Lock()
		who = c.client.AuditActor()
		c.mu.Unlock()
	}
	who.Session = res.Session.ID
	s.audit.LogDeletedEphemerals(who, res.Ephemerals)
}

// connByID returns the connection with this id, or nil. A batch usually has several writes of one connection in a
// row, and only the first needs to lock the table of connections. Whether or not the table was consulted, the
// connection may be closed by the time that the caller locks it.
func (s *Service) connByID(id uint64) *Conn {
	if n := len(s.batch.dirty); n > 0 && s.batch.dirty[n-1].id == id {
		return s.batch.dirty[n-1]
	}
	return s.conns.Find(id)
}

// TakeReplyCost implements replica.Sink.
func (s *Service) TakeReplyCost() int {
	spent := s.batch.spent
	s.batch.spent = 0
	return spent
}

// closeOnFlush closes a connection after the next Flush has sent its output.
func (s *Service) closeOnFlush(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeWhenSent()
	s.markDirty(c)
}

// markDirty adds c to the connections that the next Flush sends to. c.mu is held.
func (s *Service) markDirty(c *Conn) {
	if !c.scheduled {
		c.scheduled = true
		s.batch.dirty = append(s.batch.dirty, c)
	}
}

// flushAtOnce is the number of connections up to which the event loop sends replies itself.
const flushAtOnce = 4

// Flush sends new output. If only a few connections have output and no other batch is waiting, the event loop sends the
// output at once. In all other cases it leaves the output to the senders, so that the next batch need not wait. The
// argument 'busy' says that another batch is waiting.
func (s *Service) Flush(busy bool) {
	if s.batch.writes.Count > 0 {
		s.Counters.Writes.MergeHistogram(&s.batch.writes)
		s.batch.writes = latency.Histogram{}
	}
	s.events.Flush()
	s.batch.writtenBytes.Flush()
	s.batch.at = 0
	if s.tails.count.Load() > 0 {
		s.tails.wake()
	}
	switch {
	case len(s.batch.dirty) == 0:
		return
	case len(s.batch.dirty) <= flushAtOnce && !busy:
		for _, c := range s.batch.dirty {
			c.send()
		}
	default:
		s.senders.replies.Enqueue(s.batch.dirty...)
	}
	clear(s.batch.dirty)
	s.batch.dirty = s.batch.dirty[:0]
}
