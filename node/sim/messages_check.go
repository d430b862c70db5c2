package sim

import (
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// checkClaimsAreDurable checks a message against the sender's disk: a server must not claim that a record or a
// promise is durable before it is (rule durable-before-heard).
func (ch *checker) checkClaimsAreDurable(s *server, l *simLink, m *zab.Message) {
	h := &s.history
	switch m.Kind {
	case zab.Acknowledge:
		if last := h.durable.last().zxid; m.Zxid > last {
			ch.w.fail("server %d acknowledges %s, but only %s is durable (durable-before-heard)", s.id, m.Zxid, last)
		}
	case zab.Pong, zab.FollowerInfo:
		if last := h.durable.last().zxid; m.Zxid > last {
			ch.w.fail("server %d claims to have %s in %s, but only %s is durable (durable-before-heard)", s.id, m.Zxid,
				m.Kind, last)
		}
	case zab.AckEpoch:
		to, _, _ := l.other(s)
		if m.Vote && (h.accepted != m.Epoch || h.promised != to.id) {
			ch.w.fail("server %d votes for epoch %d of server %d; its disk says epoch %d of server %d "+
				"(durable-before-heard)",
				s.id, m.Epoch, to.id, h.accepted, h.promised)
		}
		if m.Vote {
			ch.checkPromise(s, m.Epoch, l.peerIncarnation(s))
		}
	case zab.NewEpoch:
		if h.accepted != m.Epoch || h.promised != s.id {
			ch.w.fail("server %d offers epoch %d; its disk says epoch %d promised to server %d (durable-before-heard)",
				s.id, m.Epoch, h.accepted, h.promised)
		}
		ch.checkPromise(s, m.Epoch, s.dataDirIncarnation())
	case zab.Proposal:
		l.checkAndTrackProposal(s, m)
	default:
	}
}

// checkAndTrackProposal adds records to those in flight on a link.
func (l *simLink) checkAndTrackProposal(from *server, m *zab.Message) {
	for _, run := range m.Runs {
		recs, err := record.DecodeAll(run, nil)
		if err != nil {
			from.w.fail("server %d sends records that cannot be decoded: %v", from.id, err)
			return
		}
		for _, r := range recs {
			from.checkLogHas(r)
			l.inFlight = append(l.inFlight, sentRecord{from, r.Zxid, len(r.Raw)})
			l.bytes += len(r.Raw)
		}
	}
	// The limit is three windows, because the leader may have moved its read position, and the records from the earlier
	// position may still be in flight.
	if windowBytes := from.w.params.windowBytes; l.bytes > 3*windowBytes {
		from.w.fail("server %d has %d bytes of records in flight to one server; the window is %d (bounded-window)",
			from.id, l.bytes, windowBytes)
	}
}

// checkLogHas checks that a record that the server sends is in its own log.
func (s *server) checkLogHas(r record.Record) {
	written := s.history.written
	if len(written) == 0 || r.Zxid < written[0].zxid {
		return // the checker knows only the part of this log that follows a snapshot
	}
	if !written.contains(entry{r.Zxid, r.Chain}) {
		s.w.fail("server %d sends %s, which its log does not have (disk-reads-may-be-stale)", s.id, r.Zxid)
	}
}

// sentRecord is a record that was sent but not acknowledged.
type sentRecord struct {
	from  *server
	zxid  zxid.Zxid
	bytes int
}

func (l *simLink) noteAcknowledged(to *server, z zxid.Zxid) {
	n := 0
	for n < len(l.inFlight) && l.inFlight[n].from == to && l.inFlight[n].zxid <= z {
		l.bytes -= l.inFlight[n].bytes
		n++
	}
	l.inFlight = l.inFlight[n:]
}

// checkWindowAndConfigLimits checks how much a leader has in flight (rule bounded-window) and that at most one
// configuration is pending (rule one-change-at-a-time).
func (ch *checker) checkWindowAndConfigLimits(s *server) {
	core := s.core()
	if len(s.inForce) > 2 {
		ch.w.fail("server %d has %d configurations in force (one-change-at-a-time)", s.id, len(s.inForce))
	}
	if !core.IsLeader() {
		return
	}
	for _, f := range core.Followers() {
		if windowBytes := ch.w.params.windowBytes; f.InFlight > 2*windowBytes {
			ch.w.fail("leader %d has %d bytes in flight to server %d; the window is %d (bounded-window)",
				s.id, f.InFlight, f.Server, windowBytes)
		}
	}
}

// checkEphemerals checks every server's complete state: every ephemeral znode must have a session
// (rule ephemerals-end-with-their-session).
func (ch *checker) checkEphemerals() {
	for _, s := range ch.w.servers {
		if !s.up {
			continue
		}
		t := s.state.Current().Tree
		owned := 0
		for session := range t.SessionsAfter(0) {
			for _, p := range t.Ephemerals(session.ID) {
				owned++
				if _, _, found := s.readZnode(p); !found {
					ch.w.fail("server %d: session %x owns %s, which does not exist (ephemerals-end-with-their-session)",
						s.id, session.ID, p)
				}
			}
		}
		if n := t.EphemeralCount(); n != owned {
			ch.w.fail("server %d: only %d of %d ephemeral znodes have a session (ephemerals-end-with-their-session)",
				s.id, owned, n)
		}
	}
}
