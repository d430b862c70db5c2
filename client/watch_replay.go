package client

import (
	"github.com/zabkeeper/zabkeeper/internal/protocol/watchreplay"
)

// position records up to which transaction the watches with WatchOptions.Replay have received all events. On a new
// connection, the client sets all its watches again (the "renewal"), and asks the server to replay the events after
// this position. Client.mu guards it.
type position struct {
	// completeThrough is a zxid up to which all events have arrived. It is 0 if only EventResync can bring the watches up to date.
	completeThrough int64
	// renewing is set until the server has answered the renewal of the watches on a new connection.
	renewing bool
	// replaying is set if that renewal has asked for the missed events.
	replaying bool
}

// advanceToReply advances the position to the zxid of a reply. That is safe, because a server sends the events of a
// transaction before any reply with that zxid.
func (p *position) advanceToReply(zxid int64) {
	if !p.renewing {
		p.completeThrough = max(p.completeThrough, zxid)
	}
}

// advanceToEvent advances the position to just before the zxid of an event, because more events of the same transaction may
// follow.
func (p *position) advanceToEvent(zxid int64) {
	if !p.renewing || p.replaying {
		p.completeThrough = max(p.completeThrough, zxid-1)
	}
}

// repeats filters out duplicate events. If a connection breaks between the events of one transaction, the next connection
// replays all of them, including those that the watch already has.
type repeats struct {
	zxid      int64
	delivered int // how many events of zxid the watch has received
	expected  int // how many of those the server has yet to replay
}

// isRepeat counts the next event, and reports whether the watch already has it.
func (r *repeats) isRepeat(zxid int64) bool {
	if zxid != r.zxid || zxid <= 0 {
		*r = repeats{zxid: zxid}
	}
	if r.expected > 0 {
		r.expected--
		return true
	}
	r.delivered++
	return false
}

// deliver passes an event to a persistent or recursive watch.
func (r *registry) deliver(s *sink, e Event) {
	replayed := r.replaying && e.Zxid > 0
	switch {
	case !s.replays:
		// This watch has not asked for a replay. It skips the events that are replayed for another watch, and gets
		// EventResync instead.
		if !replayed {
			s.send(e)
		}
	case r.renewing && !replayed:
		// Drop an event that arrives during the renewal, but is not part of a replay. Either the server has sent it for
		// a one-shot watch on the same path, or there is no replay, and endRenewal will send EventResync.
	case !s.repeats.isRepeat(e.Zxid):
		s.sendOrQueue(e, replayed)
	}
}

// beginRenewal notes that a new connection renews the watches with this many packets. It returns what to append to each of them.
func (r *registry) beginRenewal(packets int) (suffix []byte) {
	wanted := false
	r.renewing = false
	for s := range r.persistentSinks {
		s.repeats.expected = s.repeats.delivered
		wanted = wanted || s.replays
		r.renewing = true
	}
	// Do not ask for a replay if no watch wants one, or if the renewal takes several packets. A server keeps replayed
	// events in order only within one packet.
	if packets > 1 || !wanted {
		r.completeThrough = 0
	}
	r.replaying = r.completeThrough > 0
	if !wanted {
		return nil
	}
	return watchreplay.Append(nil, r.completeThrough)
}

// endRenewal handles the reply to the last packet. It sends EventResync to every watch that may lack events.
func (r *registry) endRenewal(reply []byte) {
	complete := r.replaying && string(reply) == watchreplay.Complete
	r.renewing = false
	r.replaying = false
	if !complete {
		r.completeThrough = 0
	}
	for s := range r.persistentSinks {
		if !complete || !s.replays {
			s.repeats = repeats{}
			s.sendOrQueue(s.resync(), false)
		}
	}
}

// persistentSinks yields the persistent and recursive watches.
func (r *registry) persistentSinks(yield func(*sink) bool) {
	for _, kind := range []watchKind{watchPersistent, watchRecursive} {
		for _, sinks := range r.tables[kind] {
			for _, s := range sinks {
				if !yield(s) {
					return
				}
			}
		}
	}
}
