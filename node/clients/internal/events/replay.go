package events

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/clientlog"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/output"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A client that renews its watches can get the events that it has missed
// (design note "Servers remember recent events"). The renewal puts a cursor on the tree's history
// into the output, before its reply. Later events queue behind the cursor, so none is lost or
// repeated where the replay ends and live events begin.

// Replay is a renewal of watches for which the client gets missed events.
type Replay struct {
	watches wire.SetWatches
	absence tree.Absence
	exact   bool // the client wants all events or none, and the reply tells it which
}

// ParseReplayRequest decodes a setWatches, and reports whether its client gets missed events: either because the request
// asks for them, or because the server replays them to all clients.
func (f *Feed) ParseReplayRequest(op wire.OpCode, body []byte, timeoutMs int32) (req Replay, asks bool) {
	r := wire.NewReader(body)
	switch {
	case op == wire.OpSetWatches2:
		req.watches.DecodePersistent(&r)
	case op == wire.OpSetWatches && f.hub.replayToAll:
		req.watches.Decode(&r)
	default:
		return req, false
	}
	if !r.OK() {
		return req, false
	}
	since, asked := watchreplay.Decode(r.Rest())
	req.exact = asked && op == wire.OpSetWatches2
	if !req.exact {
		// A client that does not ask for a replay sends the zxid of its last reply, which may be days old. It has
		// certainly got the events from before its connection broke, so limit the age of the replayed events.
		since = req.watches.RelativeZxid
		req.absence.AgeMsMax = 2 * int64(timeoutMs)
	}
	req.absence.Since = zxid.Zxid(since)
	req.absence.Exists = f.hub.replayToAll
	canMiss := req.watches.Exist.Len()+req.watches.Persistent.Len()+req.watches.Recursive.Len() > 0
	return req, since > 0 && canMiss && (req.exact || f.hub.replayToAll)
}

// Replay adds the missed events to the output, and appends the rest of the reply's body to dst. sessionBegan is when the client's
// session was created. The state is locked.
func (f *Feed) Replay(req *Replay, sessionBegan zxid.Zxid, dst []byte) []byte {
	// A new session must not learn names that were readable only before it began (rule replay-equals-live).
	if sessionBegan > req.absence.Since {
		return dst
	}
	// Earlier rules, of this server or another one, may have hidden znodes and events from the client.
	if req.exact && f.who.RefreshAccessGuard() != nil {
		return dst
	}
	if req.exact && !f.historyCovers(req.absence.Since) {
		return dst
	}
	t := f.hub.state.Current().Tree
	complete := t.HasEvents(req.absence)
	if !complete {
		f.warnOfShortHistory(t)
	}
	if req.exact && !complete {
		return dst
	}
	f.hub.log.Counters().Replays.Add(1)
	if missed := t.MissedEvents(&req.watches, req.absence); missed != nil {
		f.out.AddSource(&replayCursor{MissedEvents: missed, feed: f}, missed.Bytes(), nil)
	}
	if req.exact {
		dst = append(dst, watchreplay.Complete...)
	}
	return dst
}

// historyCovers reports whether the transaction z is part of this server's history, so that the events after z are all
// that the client lacks. Otherwise the client must read everything again.
func (f *Feed) historyCovers(z zxid.Zxid) bool {
	// If the disks were rolled back, the client may have seen transactions that no longer exist.
	return slices.ContainsFunc(f.hub.state.Current().Spans, func(s record.Span) bool { return s.Epoch == z.Epoch() && s.Last >= z.Counter() })
}

func (f *Feed) warnOfShortHistory(t *tree.Tree) {
	_, limit := t.KeptEventBytes()
	if limit == 0 { // the operator has turned the history off
		f.hub.log.CountRefusal(clientlog.ShortHistory)
		return
	}
	f.who.LogRefusal(clientlog.ShortHistory, clientlog.Details{Limit: limit})
}

// replayCursor is an output.Source that searches the history.
type replayCursor struct {
	*tree.MissedEvents
	feed     *Feed
	receipts []byte // frames of replies that go between the events; see QueueMissedEventsAndReplies
	pinned   int    // how many parts of the history it keeps in memory after the history has dropped them
}

func (c *replayCursor) Next(b []byte) ([]byte, bool) {
	count := 0
	c.Step(c.feed.hub.replayStep, func(ev *tree.Event) {
		if c.feed.who.MaySee(ev) {
			b = c.appendReceiptsBefore(b, ev.Zxid)
			b = append(b, ev.Frame()...)
			count++
		}
	})
	if c.Done() {
		b = append(b, c.receipts...)
	}
	c.feed.stats.CountEvents(count, len(b))
	return b, c.Done()
}

// ChargeEvictedEvents counts as unread output the events that the history has dropped, but that this feed is still replaying.
// The event loop calls it, with the state locked.
func (f *Feed) ChargeEvictedEvents() {
	for source, pin := range f.out.Sources() {
		if c, ok := source.(*replayCursor); ok {
			f.hub.pinEvictedEvents(c, pin)
		}
	}
}

func (h *Hub) pinEvictedEvents(c *replayCursor, pin func(*output.Shared)) {
	seen := 0
	for number, bytes := range c.Dropped(h.state.Current().Tree) {
		seen++
		if seen <= c.pinned {
			continue
		}
		if h.dropped[number] == nil {
			h.dropped[number] = output.SharedEvents(bytes)
		}
		pin(h.dropped[number])
		c.pinned++
	}
}

// ReleaseEvictedEvents forgets the dropped events that no replay needs any more, and returns how many parts are left.
func (h *Hub) ReleaseEvictedEvents() (left int) {
	maps.DeleteFunc(h.dropped, func(_ uint32, s *output.Shared) bool { return !s.Held() })
	return len(h.dropped)
}
