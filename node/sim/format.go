package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/formats"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// formatSwitch is a simulated operator who upgrades servers during the faults, and keeps asking the cluster to switch
// to data format 3.
type formatSwitch struct {
	random   *rand.Rand
	outdated map[*server]bool // these servers report no format, like earlier releases
	records  []entry          // all records that would turn the format on, committed or not
	rounds   int              // the number of rounds that clickHouseWorkload has completed
}

// maybeStartFormatUpgrade starts a formatSwitch and a client that sends ClickHouse Keeper's writes, in a third of the random
// runs that could have them. Runs with a single client keep their light load.
func (w *World) maybeStartFormatUpgrade() {
	r := w.randomStream(111)
	if w.params.clients == 1 || w.params.migrates || w.mode == Lasting || w.params.throttle.RefuseWait > 0 || r.IntN(3) > 0 {
		return
	}
	w.format = formatSwitch{random: r, outdated: map[*server]bool{}}
	for range r.IntN(3) {
		s := w.servers[r.IntN(len(w.servers))]
		w.format.outdated[s] = true
		w.sched.after(r.Int64N(w.params.faultyUs/2+1), func() { w.restartIfOutdated(s) })
	}
	w.sched.after(r.Int64N(w.params.faultyUs/3+1), w.keepRequestingFormat3)

	c := w.newConnectingClient(len(w.clients)+len(w.others), clientAddress)
	c.timeoutMs = patientTimeoutMs
	c.user = &clickHouseWorkload{c: c}
	w.others = append(w.others, c)
}

func (w *World) restartIfOutdated(s *server) {
	if w.format.outdated[s] {
		delete(w.format.outdated, s)
		w.killAndRestart(s, w.format.random)
	}
}

// keepRequestingFormat3 asks a random server for format 3, and repeats that until the format is on. Sometimes it changes the
// members at the same time, or cuts the leader's power while the record is in flight.
func (w *World) keepRequestingFormat3() {
	r := w.format.random
	if !w.faulty || w.check.hasFormat3(w.check.committed.zxid) {
		return
	}
	w.sched.after(r.Int64N(1_000_000), w.keepRequestingFormat3)
	s := w.servers[r.IntN(len(w.servers))]
	if !s.serving() {
		return
	}
	switch r.IntN(8) {
	case 0:
		w.requestRandomReconfig(s, r)
	case 1:
		w.sched.after(r.Int64N(5_000), func() {
			if w.faulty {
				w.withLeader(func(leader *server) { w.crashAndRestart(leader, r) })
			}
		})
	}
	s.submitReconfig([]string{formats.SwitchRequest}, nil)
}

// hasFormat3 reports whether a committed record up to z has turned that format on.
func (ch *checker) hasFormat3(z zxid.Zxid) bool {
	return slices.ContainsFunc(ch.w.format.records, func(e entry) bool { return e.zxid <= z && ch.order.contains(e) })
}

// checkFormatOfRecord checks that a leader proposes no record that would make a member stop because it cannot read the
// format, and none that an earlier release would misread.
func (ch *checker) checkFormatOfRecord(leader *server, r record.Record, txn *tree.Transaction) {
	w := ch.w
	for step := range txn.Steps {
		if step.Op.IsKeeperWrite() && (!txn.Format3 || !ch.hasFormat3(r.Zxid)) {
			w.fail("server %d logs a %s in %s without format 3", leader.id, step.Op, r.Zxid)
		}
	}
	if txn.Op != tree.OpSetFormat {
		return
	}
	w.format.records = append(w.format.records, entry{r.Zxid, r.Chain})
	for _, s := range w.servers {
		if !w.format.outdated[s] {
			continue
		}
		// The check has two exceptions. An outdated leader is excused, because the simulator cannot make it ignore the
		// request as an earlier release would. And while a member has two machines, the other machine may have reported
		// the format.
		if s != leader && w.network.twins == nil && leader.core().Configuration().Member(s.id) != nil {
			w.fail("server %d turns format 3 on in %s, although member %d cannot read it", leader.id, r.Zxid, s.id)
		}
		w.sched.after(0, func() { w.restartIfOutdated(s) })
	}
}

// checkFormatOfState checks that restarts and snapshots keep the format.
func (ch *checker) checkFormatOfState(s *server, st *replica.State) {
	if st.Tree.Format3() != ch.hasFormat3(st.Zxid) {
		ch.w.fail("server %d has the wrong format at %s (same-record-same-state)", s.id, st.Zxid)
	}
}
