package sim

import (
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A listener is a client that keeps persistent and recursive watches across reconnects. It compares all events that it
// gets, replayed or live, with liveEvents (rule replay-equals-live).

// topic is a watch of a listener. No event belongs to two topics.
type topic struct {
	path string
	mode wire.AddWatchMode
}

// Together, the topics cover failed multis, ends of sessions, sequential names, events for children, and znodes that a
// listener may not read.
var topics = []topic{
	{"/shared", wire.WatchPersistent}, {"/bank-a", wire.WatchPersistent}, {"/locks", wire.WatchPersistent},
	{"/live", wire.WatchRecursive}, {"/queue", wire.WatchRecursive}, {"/note", wire.WatchRecursive},
}

func (t topic) matchesEvent(kind wire.EventType, path string) bool {
	if t.mode == wire.WatchPersistent {
		return path == t.path
	}
	return kind != wire.EventNodeChildrenChanged && (path == t.path || strings.HasPrefix(path, t.path+"/"))
}

// replays are a run's settings for replaying the watch events that clients have missed.
type replays struct {
	historyBytes int64 // 0 means that the run has no listeners
	byDefault    bool  // the setting replay_watch_events: replay events even if the client does not ask
}

// randomReplays gives listeners to a third of the random runs. Most of their servers remember only a few events.
func (w *World) randomReplays() replays {
	r := w.randomStream(63)
	if w.params.migrates || w.mode == Lasting || r.IntN(3) > 0 {
		return replays{}
	}
	return replays{historyBytes: []int64{600, 3_000, 3_000, 100_000}[r.IntN(4)], byDefault: r.IntN(4) > 0}
}

// watchHistoryBytes returns the size of the server's history of watch events. An outsider keeps none.
func (s *server) watchHistoryBytes() int64 {
	if s.outsider != 0 {
		return 0
	}
	return s.w.params.replays.historyBytes
}

const (
	listenerTimeoutMs = 18_000
	// replayStallUsMax is the longest time for which a listener stops reading. It is long enough for a small history to
	// drop events that a replay has yet to send.
	replayStallUsMax = 700_000
)

// watchWorkload is a user that behaves like the Java client, or like a Go client that asks for each event exactly once.
type watchWorkload struct {
	c           *client
	exactlyOnce bool // it asks for each event exactly once
	ids         tree.Identities
	password    [wire.PasswordBytes]byte // identifies its session; the id would not, because a replaced server can reuse the id of a local session
	streams     []stream
	through     zxid.Zxid // if exactlyOnce is set: the listener has all events up to this record

	// The following fields describe the current connection.
	since           zxid.Zxid   // the renewal of the watches asked for the events after this zxid
	appliedBefore   zxid.Zxid   // what the server had applied before the renewal
	historyWasShort func() bool // reports whether the server has found its history too short for a replay

	// The version of the shared counter that the listener has read, plus the events since.
	version      int32
	versionKnown bool
}

// stream is a listener's position in the events of a topic.
type stream struct {
	topic
	set      bool // the session has the watch
	renewing bool // the reply to its renewal has not arrived yet
	resumed  bool // since the renewal, the listener has got neither an event of this stream nor a further reply
	next     int  // the index in liveEvents.list of the event that the listener expects next
	furthest int  // the highest value that the field 'next' has had
}

func (w *World) startListeners() {
	for _, exactlyOnce := range []bool{false, true} {
		c := w.newConnectingClient(len(w.clients)+len(w.others), clientAddress)
		c.timeoutMs = listenerTimeoutMs
		c.user = &watchWorkload{
			c:               c,
			exactlyOnce:     exactlyOnce,
			ids:             tree.NewIdentities([]tree.Identity{{Scheme: "ip", ID: clientAddress}}),
			historyWasShort: func() bool { return false },
		}
		w.others = append(w.others, c)
	}
}

func (l *watchWorkload) begin() {
	if l.password != l.c.password {
		l.password = l.c.password
		l.through = 0
		l.versionKnown = false
		l.streams = nil
		for _, t := range topics {
			l.streams = append(l.streams, stream{topic: t})
		}
		if l.c.lastZxid > 0 && l.misbehaves() {
			l.askForEarlierEvents()
			return
		}
	}
	if l.misbehaves() {
		l.c.conn.stopReading(l.c.w.clientRand.Int64N(replayStallUsMax))
	}
	l.resendWatches()
	for i := range l.streams {
		if s := &l.streams[i]; !s.set {
			l.addWatch(s)
		}
	}
}

// misbehaves decides whether the listener behaves badly on this connection.
func (l *watchWorkload) misbehaves() bool { return l.c.w.faulty && l.c.w.clientRand.IntN(2) == 0 }

// askForEarlierEvents asks for events from before the new session. Any event fails the run, because the listener has no
// watch yet. The listener then disconnects, to get rid of the watch that this request sets.
func (l *watchWorkload) askForEarlierEvents() {
	since := l.c.lastZxid - 1
	body := (&wire.SetWatches{RelativeZxid: int64(l.c.lastZxid), Recursive: wire.NewStrings("/")}).AppendPersistent(nil)
	l.c.send(&call{kind: renewal, onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		l.c.expectOKOr()(q, h, r)
		if string(r.Rest()) == watchreplay.Complete {
			l.c.w.fail("client %d is given the events after %s, but its session began later (replay-equals-live)", l.c.n, since)
		}
		l.c.disconnect()
	}}, wire.OpSetWatches2, watchreplay.Append(body, int64(since)))
}

func (l *watchWorkload) addWatch(s *stream) {
	l.c.send(&call{kind: "listen", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		l.c.expectOKOr()(q, h, r)
		s.set = true
		s.next = l.c.w.live.firstIndexAfter(zxid.Zxid(h.Zxid))
	}}, wire.OpAddWatch, (&wire.PathModeRequest{Path: []byte(s.path), Mode: int32(s.mode)}).Append(nil))
}

// resendWatches sets the watches again on a new connection. It sends a packet for each watch, or one for all if exactlyOnce is
// set.
func (l *watchWorkload) resendWatches() {
	server := l.c.conn.s
	l.historyWasShort = func() bool { return false }
	l.trackShortReplaysOn(server)
	l.appliedBefore = server.state.Applied()
	l.since = l.c.lastZxid
	if l.exactlyOnce {
		l.since = l.through
	}
	var packet []*stream
	for i := range l.streams {
		if s := &l.streams[i]; s.set {
			s.renewing, s.resumed, s.next = true, true, l.c.w.live.firstIndexAfter(l.since)
			packet = append(packet, s)
		}
		if len(packet) > 0 && (!l.exactlyOnce || i == len(l.streams)-1) {
			l.sendSetWatches(packet)
			packet = nil
		}
	}
}

// trackShortReplaysOn notes a server that may get the renewals of this connection.
func (l *watchWorkload) trackShortReplaysOn(s *server) {
	short, wasShort := &s.clients.Counters.ReplaysShort, l.historyWasShort
	before := short.Load()
	l.historyWasShort = func() bool { return short.Load() > before || wasShort() }
}

func (l *watchWorkload) sendSetWatches(streams []*stream) {
	paths := map[wire.AddWatchMode][]string{}
	for _, s := range streams {
		paths[s.mode] = append(paths[s.mode], s.path)
	}
	body := (&wire.SetWatches{
		RelativeZxid: int64(l.c.lastZxid),
		Persistent:   wire.NewStrings(paths[wire.WatchPersistent]...),
		Recursive:    wire.NewStrings(paths[wire.WatchRecursive]...),
	}).AppendPersistent(nil)
	if l.exactlyOnce {
		body = watchreplay.Append(body, int64(l.since))
	}
	l.c.send(&call{kind: renewal, onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		l.c.expectOKOr()(q, h, r)
		complete := string(r.Rest()) == watchreplay.Complete
		for _, s := range streams {
			l.onSetWatchesReply(s, complete)
		}
	}}, wire.OpSetWatches2, body)
}

// onSetWatchesReply checks that the replay has come before the reply to the renewal.
func (l *watchWorkload) onSetWatchesReply(s *stream, complete bool) {
	switch {
	case complete:
		s.resumed = false
	case l.exactlyOnce && !s.resumed:
		l.c.w.fail("client %d got missed events of %s, but the server says that it has sent none (replay-equals-live)", l.c.n, s.path)
	case l.exactlyOnce:
		l.through, l.versionKnown = 0, false
	}
	s.renewing = false
	l.checkEventsThrough(s, l.appliedBefore)
}

// mayMissEvents reports whether the listener has no guarantee of getting the events from while it was disconnected.
func (l *watchWorkload) mayMissEvents(s *stream) bool {
	w := l.c.w
	if !s.resumed {
		return false
	}
	if l.exactlyOnce {
		// Once the reply to the renewal has arrived, the stream counts as resumed only if that reply did not say
		// "complete". In that case the server has promised nothing.
		return !s.renewing
	}
	mayBeOld := w.faults["clock"] > 0 || w.sched.now/1000 > 2*listenerTimeoutMs
	return !w.params.replays.byDefault || l.historyWasShort() || mayBeOld
}

// nextExpectedEvent returns the next event of a stream that the listener may see, or nil.
func (l *watchWorkload) nextExpectedEvent(s *stream) *tree.Event {
	for list := l.c.w.live.list; s.next < len(list); s.next++ {
		if ev := &list[s.next]; s.matchesEvent(ev.Type, ev.Path) && ev.Readable(l.ids) {
			return ev
		}
	}
	return nil
}

// checkEventsThrough checks that a stream lacks no event up to record z, unless mayMissEvents allows that.
func (l *watchWorkload) checkEventsThrough(s *stream, z zxid.Zxid) {
	ev := l.nextExpectedEvent(s)
	if ev == nil || zxid.Zxid(ev.Zxid) > z {
		return
	}
	if !l.mayMissEvents(s) {
		l.c.w.fail("client %d has got as far as %s, but lacks the event for %s in %s (replay-equals-live, events-before-zxids)",
			l.c.n, z, ev.Path, zxid.Zxid(ev.Zxid))
	}
	s.next = l.c.w.live.firstIndexAfter(z)
}

// checkReplyZxid checks the zxid of a reply.
func (l *watchWorkload) checkReplyZxid(z zxid.Zxid, q *call) {
	if q.kind == renewal {
		return
	}
	for i := range l.streams {
		if s := &l.streams[i]; s.set {
			l.checkEventsThrough(s, z)
			s.resumed = false
		}
	}
	l.through = max(l.through, z)
}

func (l *watchWorkload) onWatchEvent(z zxid.Zxid, r *wire.Reader) {
	var got wire.WatcherEvent
	got.Decode(r)
	for i := range l.streams {
		if s := &l.streams[i]; s.set && s.matchesEvent(got.Type, string(got.Path)) {
			l.checkEvent(s, z, &got)
			l.through = max(l.through, z-1)
			return
		}
	}
	l.c.w.fail("client %d got an event for %s, which it does not watch", l.c.n, got.Path)
}

func (l *watchWorkload) checkEvent(s *stream, z zxid.Zxid, got *wire.WatcherEvent) {
	w := l.c.w
	switch {
	case z <= l.since || z > w.check.committed.zxid:
		w.fail("client %d has asked for the events after %s, and %s is committed, but it gets one of %s (replay-equals-live)",
			l.c.n, l.since, w.check.committed.zxid, z)
	case s.renewing && !l.exactlyOnce && !w.params.replays.byDefault:
		w.fail("client %d gets a missed event of %s, although neither it nor a setting has asked for that", l.c.n, got.Path)
	case !w.live.covers(z):
		l.versionKnown = false
		return
	}
	l.checkEventsThrough(s, z-1)
	s.resumed = false
	want := l.nextExpectedEvent(s)
	if want == nil || zxid.Zxid(want.Zxid) != z || want.Type != got.Type || want.Path != string(got.Path) {
		w.fail("client %d gets an event of type %d for %s in %s, but a live watcher got no such event next (replay-equals-live)",
			l.c.n, got.Type, got.Path, z)
		return
	}
	s.next++
	if isNew := s.next > s.furthest; isNew && want.Path == "/shared" && want.Type == wire.EventNodeDataChanged {
		l.version++
	}
	s.furthest = max(s.furthest, s.next)
}

// next sends a request only rarely. Only replies advance the last zxid that the client has seen, so that zxid lags
// behind the events that the listener has got.
func (l *watchWorkload) next() {
	if !l.c.w.faulty {
		return
	}
	switch roll := l.c.w.clientRand.IntN(40); {
	case roll == 0:
		l.checkCounterMatchesEvents()
	case roll < 3:
		l.createAndDeleteInMulti()
	case roll == 3:
		l.c.disconnect()
	}
}

// checkCounterMatchesEvents checks that a listener with exactlyOnce has had one event for each version of the shared counter.
func (l *watchWorkload) checkCounterMatchesEvents() {
	l.c.send(&call{kind: "look at counter", onReply: func(q *call, h wire.ReplyHeader, r *wire.Reader) {
		l.c.expectOKOr(wire.ErrNoNode)(q, h, r)
		if h.Err != wire.OK {
			return
		}
		var stat wire.Stat
		r.Buffer()
		stat.Decode(r)
		if l.versionKnown && l.version != stat.Version {
			l.c.w.fail("client %d sees version %d of the counter, but its events say %d (replay-equals-live)", l.c.n, stat.Version, l.version)
		}
		l.version, l.versionKnown = stat.Version, l.exactlyOnce && l.streams[0].set
	}}, wire.OpGetData, encodePathWatchRequest("/shared", false))
}

// noteACLs are three ACLs, which admit everyone, only the listeners' address, and only some other address.
var noteACLs = []wire.ACLs{openACL, aclOfAddress(clientAddress), aclOfAddress("192.0.2.99")}

func aclOfAddress(address string) wire.ACLs {
	return wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "ip", ID: address}})
}

// createAndDeleteInMulti creates and deletes a znode in one multi, which sometimes fails.
func (l *watchWorkload) createAndDeleteInMulti() {
	random, path := l.c.w.clientRand, []byte("/note")
	create := wire.CreateRequest{Path: path, ACL: noteACLs[random.IntN(len(noteACLs))]}
	remove := wire.PathVersionRequest{Path: path, Version: []int32{0, 0, 0, 1}[random.IntN(4)]}
	body := create.Append(wire.AppendMultiOp(nil, wire.OpCreate))
	body = remove.Append(wire.AppendMultiOp(body, wire.OpDelete))
	l.c.send(&call{kind: "note", onReply: l.c.expectOKOr()}, wire.OpMulti, wire.AppendMultiEnd(body))
}
