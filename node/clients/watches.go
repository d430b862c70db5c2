package clients

import (
	"github.com/zabkeeper/zabkeeper/node/clients/internal/pipeline"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// handleWatchRequest answers an operation on watches, or closes the connection instead. A renewal is a setWatches, with which
// a client restores its watches after a reconnect. The events that a renewal triggers are sent before its reply.
//
// A client with many watches sends several setWatches. If the connection breaks between their replies, the client must
// ask again from the same zxid, so these replies do not advance the client's zxid (rule events-before-zxids). The state
// is locked, and mu is held.
func (c *Conn) handleWatchRequest(r *pipeline.Request, header wire.ReplyHeader) (answered bool) {
	renews := pipeline.IsSetWatches(r.Op)
	if renews && len(r.Body) > c.s.thresholds.manyWatches && c.watcher.SetWatchesExceedsLimit(r.Op, r.Body) {
		c.closeWhenSent()
		return false
	}
	if renews && c.sidecar != nil {
		if c.sidecar.Resuming() {
			return c.resumeWatches(r, header)
		}
		// Tell the sidecar the current position, because the reply may carry an older zxid than the state in which the
		// watches are set.
		c.sidecar.SendResumeZxid(zxid.Zxid(header.Zxid))
	}
	var scratch [64]byte
	body, code := c.watcher.HandleRequest(r.Op, r.Body, eventWriter{c}, scratch[:0])
	header.Err = code
	if code == wire.OK && renews {
		body = c.replayMissedEvents(r, body)
		if !c.terms.zxidAdvanced {
			header.Zxid = min(header.Zxid, relativeZxid(r.Body))
		}
	}
	reply := c.out.BeginReply(header)
	if code == wire.OK {
		reply.SetBuffer(append(reply.Buffer(), body...))
	}
	c.countReply(r, zxid.Zxid(header.Zxid), reply.End(), c.s.host.Now())
	c.enforceOutputLimit()
	return true
}

// resumeWatches answers the setWatches with which a sidecar resumes a connection from another server. If the connection
// cannot be resumed, it closes it instead.
func (c *Conn) resumeWatches(r *pipeline.Request, header wire.ReplyHeader) (answered bool) {
	if complete := c.sidecar.Resume(r.Body); !complete {
		c.closeWhenSent()
		return false
	}
	c.recordReadReply(r, c.out.BeginReply(header).End())
	return true
}

// relativeZxid returns the last zxid that the sender of a well-formed setWatches has seen.
func relativeZxid(body []byte) int64 {
	r := wire.NewReader(body)
	return max(r.Long(), 0)
}

// replayMissedEvents adds the missed events to the output if a renewal asks for them, and appends the rest of the reply's body to dst.
func (c *Conn) replayMissedEvents(r *pipeline.Request, dst []byte) []byte {
	req, asks := c.feed.ParseReplayRequest(r.Op, r.Body, c.terms.timeoutMs)
	if !asks {
		return dst
	}
	began, exists := c.s.locals.CreationZxid(c.client.Session())
	if !exists {
		began, exists = c.s.state.Current().Tree.SessionBeginning(c.client.Session())
	}
	if !exists {
		return dst
	}
	return c.feed.Replay(&req, began, dst)
}

// eventWriter writes events to the output of a connection whose lock is held.
type eventWriter struct{ c *Conn }

func (e eventWriter) WatchEvent(_ tree.WatcherID, ev *tree.Event) {
	if e.c.mayStillReply() {
		e.c.feed.AddIfVisible(ev)
		e.c.enforceOutputLimit()
	}
}

// mayStillReply reports whether the connection may still send a reply after its present output. As long as it may, the
// client must also get its events. If the events were left out, that reply would advance the client's zxid past them,
// and its next setWatches would not find them (rule events-before-zxids). mu is held.
func (c *Conn) mayStillReply() bool {
	if c.stage == flushing {
		return c.queue.WritesInFlight() > 0
	}
	return c.stage != closed
}

// dropWatches removes the watches of a connection that has ended. If they are many, it first waits for a permit; see
// package budget.
func (c *Conn) dropWatches() worker.State {
	c.mu.Lock()
	peak := int(c.watcher.PeakBytes())
	if peak > c.s.thresholds.manyWatches && !c.stepPermits.Has(c.s.drops) {
		defer c.mu.Unlock()
		c.stepPermits.Request(c.s.drops, peak)
		return c.pause(flowcontrol.WatchPermit)
	}
	c.mu.Unlock()
	c.watcher.DropAll()
	return worker.Done
}

// EventHistoryBytes returns the memory of the recent events. The caller holds no lock.
func (s *Service) EventHistoryBytes() int64 {
	s.state.RLock()
	defer s.state.RUnlock()
	used, _ := s.state.Current().Tree.KeptEventBytes()
	return used
}

// chargeEvictedEvents finds the events that the history has dropped, but that are still in memory because they are being
// replayed to slow clients. It counts them as unread output. The event loop calls it.
func (s *Service) chargeEvictedEvents() {
	s.events.ReleaseEvictedEvents()
	for _, c := range s.conns.All() {
		if !c.out.HasSources() {
			continue
		}
		s.state.RLock()
		c.mu.Lock()
		c.feed.ChargeEvictedEvents()
		c.mu.Unlock()
		s.state.RUnlock()
	}
}
