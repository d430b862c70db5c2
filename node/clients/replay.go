package clients

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/catchup"
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A client that renews its watches can get the events that it has missed (decision 60). The renewal puts a cursor on the tree's
// history into the output, before its reply. Later events queue behind the cursor, so none is lost or repeated where the
// replay ends and live events begin.

// replay is a part of a connection's output that is searched for and encoded only when the socket is writable.
type replay struct {
	*tree.MissedEvents
	c       *Conn
	dropped int // how many parts it keeps alive, although the history has dropped them
}

// replayRequest is a renewal of watches for which the client gets missed events.
type replayRequest struct {
	watches wire.SetWatches
	absence tree.Absence
	exact   bool // the client wants all events or none, and the reply tells it which
}

// replayRequestOf returns which events a request asks for, by itself or through the server's settings. mu is held.
func (c *Conn) replayRequestOf(op wire.OpCode, body []byte) (req replayRequest, asks bool) {
	r := wire.NewReader(body)
	switch {
	case op == wire.OpSetWatches2:
		req.watches.DecodePersistent(&r)
	case op == wire.OpSetWatches && c.s.opt.ReplayEvents:
		req.watches.Decode(&r)
	default:
		return req, false
	}
	if !r.OK() {
		return req, false
	}
	since, asked := catchup.Decode(r.Rest())
	req.exact = asked && op == wire.OpSetWatches2
	if !req.exact {
		// Such a client's zxid is that of its last reply, which may be days old. It has certainly got the events from before
		// its connection broke.
		since = req.watches.RelativeZxid
		req.absence.AgeMsMax = 2 * int64(c.timeoutMs)
	}
	req.absence.Since = zxid.Zxid(since)
	req.absence.Exists = c.s.opt.ReplayEvents
	canMiss := req.watches.Exist.Len()+req.watches.Persistent.Len()+req.watches.Recursive.Len() > 0
	return req, since > 0 && canMiss && (req.exact || c.s.opt.ReplayEvents)
}

// asksForReplay reports whether a complete request asks for missed events. mu is held.
func (c *Conn) asksForReplay(request []byte) bool {
	_, asks := c.replayRequestOf(opOf(request), request[wire.RequestHeaderBytes:])
	return asks
}

// replayFor adds the missed events to the output if r asks for them, and appends the rest of the reply's body to dst. The state and the
// watches are locked, and mu is held.
func (c *Conn) replayFor(r *request, dst []byte) []byte {
	req, asks := c.replayRequestOf(r.op, r.body)
	if !asks || !c.sessionExistedAt(req.absence.Since) {
		return dst
	}
	if req.exact && !c.eventsSuffice(req.absence.Since) {
		return dst
	}
	t := c.s.state.Current().Tree
	complete := t.HasEvents(req.absence)
	if !complete {
		c.noteShortHistory(t)
	}
	if req.exact && !complete {
		return dst
	}
	c.s.Counters.Replays.Add(1)
	if missed := t.MissedEvents(&req.watches, req.absence); missed != nil {
		c.out.AddSource(&replay{MissedEvents: missed, c: c}, missed.Bytes(), nil)
	}
	if req.exact {
		dst = append(dst, catchup.Complete...)
	}
	return dst
}

// sessionExistedAt reports whether the events after z have all happened during the session. A new session must not learn
// names that were readable only before it began (rule replay-equals-live). The state is locked, and mu is held.
func (c *Conn) sessionExistedAt(z zxid.Zxid) bool {
	began, exists := c.s.locals.beginning(c.reader.Session)
	if !exists {
		began, exists = c.s.state.Current().Tree.SessionBeginning(c.reader.Session)
	}
	return exists && began <= z
}

// eventsSuffice reports whether the events after z are all that a client lacks. Otherwise it must read everything again. The state is
// locked, and mu is held.
func (c *Conn) eventsSuffice(z zxid.Zxid) bool {
	// Earlier rules, of this server or another one, may have hidden znodes and events from the client; see applyReloadedPolicy.
	if c.guard() != nil {
		return false
	}
	// If the disks were rolled back, the client may have seen transactions that no longer exist.
	return slices.ContainsFunc(c.s.state.Current().Spans, func(s record.Span) bool { return s.Epoch == z.Epoch() && s.Last >= z.Counter() })
}

func (c *Conn) noteShortHistory(t *tree.Tree) {
	c.s.Counters.ReplaysShort.Add(1)
	_, limit := t.KeptEventBytes()
	if limit == 0 {
		return // the operator has turned the history off
	}
	c.s.refused("a client that reconnected may have missed watch events, because this server does not remember that far back; "+
		"that is normal shortly after its start", refusal{client: c.remote, limit: limit, setting: "watch_history_bytes",
		metric: "watch_replays_short"})
}

// Next implements output.Source. mu is held.
func (r *replay) Next(b []byte) ([]byte, bool) {
	c := r.c
	r.Step(c.s.thresholds.replayStep, func(ev *tree.Event) {
		if c.maySee(ev) {
			b = append(b, ev.Frame()...)
			c.stats.traffic.Sent++
		}
	})
	c.s.Counters.WatchBytes.Add(uint64(len(b)))
	c.stats.traffic.BytesSent += uint64(len(b))
	return b, r.Done()
}

// HistoryBytes returns the memory of the recent events. The caller holds no lock.
func (s *Service) HistoryBytes() int64 {
	s.state.RLock()
	defer s.state.RUnlock()
	used, _ := s.state.Current().Tree.KeptEventBytes()
	return used
}

// countDroppedEvents counts as unread output the events that only the replays of slow clients keep alive. The event loop calls it.
func (s *Service) countDroppedEvents() {
	for number, shared := range s.droppedEvents {
		if !shared.Held() {
			delete(s.droppedEvents, number)
		}
	}
	for _, c := range s.directory.all() {
		if !c.out.HasSources() {
			continue
		}
		s.state.RLock()
		c.mu.Lock()
		for source, pin := range c.out.Sources() {
			if r, ok := source.(*replay); ok {
				s.pinDroppedEvents(r, pin)
			}
		}
		c.mu.Unlock()
		s.state.RUnlock()
	}
}

// pinDroppedEvents is countDroppedEvents for one replay. The state and its connection are locked.
func (s *Service) pinDroppedEvents(r *replay, pin func(*output.Shared)) {
	seen := 0
	for number, bytes := range r.Dropped(s.state.Current().Tree) {
		seen++
		if seen <= r.dropped {
			continue
		}
		if s.droppedEvents[number] == nil {
			s.droppedEvents[number] = output.SharedEvents(bytes)
		}
		pin(s.droppedEvents[number])
		r.dropped++
	}
}
