package sim

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// If a restart passes a wrong value to the replication protocol, the harm shows only when further faults happen. So the
// checker checks each value right after the restart.

// checkRestart checks what a server finds on its disk after a restart: everything that was reported
// as durable, and nothing that was never written.
func (ch *checker) checkRestart(s *server, st *replica.State, rec *zab.Recovered) {
	l := &s.history
	found := entries{{st.Zxid, st.Chain}}
	for _, r := range rec.Tail {
		found = append(found, entry{r.Zxid, r.Chain})
	}
	if st.Zxid != 0 {
		ch.checkStateMatchesOthers(s, st)
	}
	required := l.durable
	if z, ok := l.truncationPoint(); ok {
		required = required.through(z)
	}
	// The log is superseded if a leader's snapshot has replaced it. Its last records were then never committed, and may
	// be gone.
	superseded := st.Zxid != 0 && !ch.contains(required, found[0])
	if want := required.last(); want.zxid > st.Zxid && !found.contains(want) && !superseded {
		ch.w.fail("server %d lost %s, which was durable; its log ends with %s (durable-before-heard)",
			s.id, want.zxid, found.last().zxid)
	}
	if rec.Accepted < l.accepted || rec.Accepted == l.accepted && rec.PromisedTo != l.promised {
		ch.w.fail("server %d promised epoch %d to server %d; its disk says %d to %d (one-promise-per-epoch)",
			s.id, l.accepted, l.promised, rec.Accepted, rec.PromisedTo)
	}
	for _, e := range found[1:] {
		if c, ok := ch.chains[e.zxid]; !ok || c != e.chain {
			ch.w.fail("server %d finds a record %s that was never written (same-zxid-same-history)", s.id, e.zxid)
		}
	}
	ch.checkRecoveredPositions(s, found, rec)
	ch.checkRecoveredMembers(s, rec)
	l.resetAfterRestart(found[0], rec)
}

// checkRecoveredPositions checks the log positions that a restarted server reports. The argument 'found' begins with
// the last applied record, followed by the later records of the log.
func (ch *checker) checkRecoveredPositions(s *server, found entries, rec *zab.Recovered) {
	if (entry{rec.Applied, rec.AppliedChain}) != found[0] || (entry{rec.Last, rec.LastChain}) != found.last() {
		ch.w.fail("server %d has the records %s to %s, but starts with %s to %s, or with other chain hashes (same-zxid-same-history)",
			s.id, found[0].zxid, found.last().zxid, rec.Applied, rec.Last)
	}
	var spans []record.Span
	for _, e := range slices.Concat(ch.order.through(rec.Applied), found[1:]) {
		spans = record.ExtendSpans(spans, e.zxid)
	}
	if !slices.Equal(spans, rec.Spans) {
		ch.w.fail("server %d has the epochs %v, but starts with %v (compare-epochs-not-zxids)", s.id, spans, rec.Spans)
	}
}

// checkRecoveredMembers checks that a restarted server does not treat an uncommitted configuration as committed, and
// that it remembers every configuration that it has marked as committed.
func (ch *checker) checkRecoveredMembers(s *server, rec *zab.Recovered) {
	if _, committed := ch.order.at(rec.CommittedAt); rec.Committed != nil && !committed {
		ch.w.fail("server %d takes the members of %s for committed, which they are not (mark-committed-members)", s.id, rec.CommittedAt)
	}
	newest := zxid.Zxid(0)
	for _, z := range ch.configurations {
		if _, committed := ch.order.at(z); committed && z <= max(rec.Applied, min(s.history.marked, rec.Last)) {
			newest = max(newest, z)
		}
	}
	if rec.CommittedAt < newest {
		ch.w.fail("server %d has forgotten that the members of %s are committed (mark-committed-members)", s.id, newest)
	}
	if rec.Committed != nil && s.disk.Identity().ClusterID != rec.Committed.Cluster {
		ch.w.fail("the data directory of server %d is not bound to its cluster (mark-committed-members)", s.id)
	}
}
