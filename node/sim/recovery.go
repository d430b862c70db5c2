package sim

import (
	"math/rand/v2"
	"slices"
	"strconv"

	"github.com/zabkeeper/zabkeeper/zab"
)

// recoverySecondsMax is how many simulated seconds a cluster may take to recover after the faults.
const recoverySecondsMax = 60

// endFaultsAndCheckRecovery ends the faults and checks that the cluster recovers.
func (w *World) endFaultsAndCheckRecovery() {
	if w.err != nil {
		return
	}
	w.trace("faults stop")
	w.faulty = false
	w.stopReplacedMachine()
	w.healedAt = w.network.lastDelayedArrival()
	w.network.dead = [portCount]bool{}
	w.endFaults()
	r := w.randomStream(8)
	healthy := w.servers
	if w.mode == Liveness {
		healthy = w.breakAllButQuorum(r)
	}
	for _, s := range healthy {
		s.resume()
		s.power, s.failSyncs = powerCut{}, false
	}
	if w.mode == Lasting {
		healthy = w.breakMinority(r)
	}
	if w.err != nil || !w.repairUntilServing(healthy, r) {
		return
	}
	if w.params.editsTables && w.mode != Liveness {
		w.rollOutSameTable(w.randomStream(12))
		w.maybeMoveServer(w.randomStream(85))
		w.replaceMachine(w.randomStream(54))
	}
	if w.mode == Lasting {
		w.run(3_000_000) // let slow operations finish
		w.requireProgress(healthy)
	} else {
		probe := w.startProbe(healthy)
		w.requireServiceInFailovers(healthy, probe)
		w.requireSidecarsHideServerLoss(w.randomStream(66))
		w.requireSidecarLeavesIsolatedServer(w.randomStream(67))
		w.requireCleanDrain(w.randomStream(42))
		w.runSingleFault(probe, w.randomStream(53))
	}
	w.stopClientsAndConverge(healthy)
	if w.err == nil {
		w.check.checkFinalState(healthy)
	}
	if len(healthy) == len(w.servers) {
		w.maybeRunLongFault(w.randomStream(71))
	}
	if w.err == nil && len(healthy) == len(w.servers) {
		w.maybeRunCloneBriefly(w.randomStream(86))
	}
	if w.err == nil {
		w.powerCycleAll(healthy, r)
	}
	if len(healthy) == len(w.servers) {
		w.maybeCheckElectionRanking(w.randomStream(87))
		w.maybeRollOutOmission(w.randomStream(123))
	}
}

// requireServiceInFailovers runs a cluster that has recovered. It must commit a write, answer its clients, and keep its leader.
func (w *World) requireServiceInFailovers(healthy []*server, probe *probeWriter) {
	clear(w.slowness)
	w.run(3_000_000) // let slow operations finish
	before := len(w.check.deposed)
	w.faultFree, w.faultFreeSince = true, w.sched.now
	w.scheduleTransparentFailovers(w.randomStream(15))
	w.run(5_000_000)
	w.faultFree = false
	for _, id := range w.check.deposed[before:] {
		if w.mode == Liveness && slices.Contains(healthy, w.servers[id-1]) {
			w.fail("server %d lost the lead because of servers outside its healthy quorum (leader-stays)", id)
		}
	}
	if probe.writes == 0 {
		w.fail("no write was acknowledged in 8 s after the healthy servers had a leader")
	}
}

// repairUntilServing runs until all healthy servers serve.
func (w *World) repairUntilServing(healthy []*server, r *rand.Rand) bool {
	return w.repairUntilServingWith(healthy, r, w.run)
}

// repairUntilServingWith is repairUntilServing with another function that lets some microseconds pass.
func (w *World) repairUntilServingWith(healthy []*server, r *rand.Rand, run func(us int64)) bool {
	for second := range recoverySecondsMax {
		for _, s := range healthy {
			if s.damaged {
				w.replaceDirOfUnstartable(s, r)
			}
			if second == recoverySecondsMax/3 && s.up && !s.isCoreServing() &&
				slices.ContainsFunc(healthy, (*server).isCoreServing) {
				// This server may know only members that have since left. In that case an operator starts it with
				// --join.
				w.crashAndRestart(s, r)
				s.configureToJoin()
			}
			if !s.up {
				s.start()
			}
		}
		run(1_000_000)
		if w.err != nil {
			return false
		}
		healed := true
		for _, s := range healthy {
			healed = healed && s.isCoreServing() && !s.engine.Stopping() && !s.damaged && w.migrated(s) && w.ledByHealthy(s)
		}
		if healed {
			return true
		}
	}
	for _, s := range healthy {
		if s.up && !s.isCoreServing() {
			leader, epoch := s.core().Leader()
			w.trace("server %d does not serve: role %d, phase %q, leader %d of epoch %d", s.id, s.core().Role(),
				s.core().Phase(), leader, epoch)
		} else if s.up && s.damaged {
			w.trace("server %d has not replaced its damaged files: %v", s.id, s.disk.Damage().Err)
		}
	}
	w.fail("not all servers serve %d s after the faults stopped", recoverySecondsMax)
	return false
}

// breakAllButQuorum chooses servers that form a quorum of every configuration in force, and breaks all
// others for good. It returns the healthy servers.
func (w *World) breakAllButQuorum(r *rand.Rand) []*server {
	w.run(3_000_000) // let crashed servers restart and configurations settle
	excluded := make(map[*server]bool)
	for _, i := range r.Perm(len(w.servers)) {
		s := w.servers[i]
		excluded[s] = true
		if s.damaged {
			continue // leave it excluded: its disk could not be replaced while others are broken for good
		}
		if r.IntN(4) == 0 || !w.quorumWithout(excluded) {
			delete(excluded, s)
		}
	}
	var healthy []*server
	for _, s := range w.servers {
		if !excluded[s] {
			healthy = append(healthy, s)
			continue
		}
		w.breakPermanently(s, r)
	}
	return healthy
}

// quorumWithout reports whether every configuration that is in force on any server, and every node table, has a majority
// of voters that are not excluded, have the right data directory and are undamaged. One of the remaining servers must know
// that the bootstrap is committed, because otherwise they need every voter (rule found-together).
func (w *World) quorumWithout(excluded map[*server]bool) bool {
	bootstrapped := false
	for _, o := range w.servers {
		if !o.up {
			return false
		}
		if !excluded[o] && o.core().Configuration() != nil {
			bootstrapped = true
		}
		for _, cfg := range o.core().InForce() {
			if !isQuorum(cfg, func(m *zab.Member) bool {
				p := w.servers[m.ID-1]
				return !excluded[p] && !p.damaged && m.Incarnation == zab.Incarnation(p.dataDirIncarnation())
			}) {
				return false
			}
		}
		// The members may still change to any server's table.
		if o.tableHash() != 0 && !isQuorum(&zab.Configuration{Members: o.table}, func(m *zab.Member) bool { return !excluded[w.servers[m.ID-1]] }) {
			return false
		}
	}
	return bootstrapped
}

// breakPermanently breaks a server in a way that never ends.
func (w *World) breakPermanently(s *server, r *rand.Rand) {
	kind := r.IntN(5)
	s.broken = true
	w.trace("server %d is broken for good, kind %d", s.id, kind)
	switch kind {
	case 0: // down
		s.gone = true
		w.crashAndRestart(s, r)
	case 1: // others hear it, but it hears no other server
		w.network.cutOff(s, true, false, electionPort, leaderPort)
	case 2: // it hears others, but no other server hears it
		w.network.cutOff(s, false, true, electionPort, leaderPort)
	case 3: // only its election port works
		w.network.cutOff(s, true, true, leaderPort)
	case 4: // it pauses again and again
		w.pauseForever(s, r)
	}
}

func (w *World) pauseForever(s *server, r *rand.Rand) {
	s.pause(w.sched.now + r.Int64N(2_000_000))
	w.sched.after(2_500_000, func() {
		if w.err == nil {
			w.pauseForever(s, r)
		}
	})
}

// stopClientsAndConverge stops the clients and waits until all healthy servers have the same state.
func (w *World) stopClientsAndConverge(healthy []*server) {
	for _, c := range slices.Concat(w.clients, w.others) {
		c.stopped = true
	}
	if w.migrator != nil {
		w.migrator.stopped = true
	}
	w.run(5_000_000) // so that the shorter sessions must expire
	for range 30 {
		w.run(1_000_000)
		same := true
		for _, s := range healthy {
			same = same && s.up && s.state.Current().Zxid == healthy[0].state.Current().Zxid
		}
		if same {
			return
		}
	}
}

// powerCycleAll cuts the power of all healthy servers and restarts them, which checks what they find
// on their disks.
func (w *World) powerCycleAll(healthy []*server, r *rand.Rand) {
	for _, s := range healthy {
		w.crashAndRestart(s, r)
	}
	for _, s := range healthy {
		if w.err == nil && !s.up {
			s.start()
		}
	}
}

// checkFinalState checks the final states: they must be the same on all healthy servers and include every
// acknowledged write.
func (ch *checker) checkFinalState(healthy []*server) {
	ch.checkDrainedWrites()
	first := healthy[0].state.Current()
	for _, s := range healthy[1:] {
		if st := s.state.Current(); st.Zxid != first.Zxid || st.Tree.Digest() != first.Tree.Digest() {
			ch.w.fail("at the end server %d is at %s and server %d at %s, or their states differ", s.id, st.Zxid,
				healthy[0].id, first.Zxid)
		}
	}
	if first.Zxid < ch.newestWrite {
		ch.w.fail("at the end all servers are at %s, but %s was acknowledged (answered-is-done)", first.Zxid, ch.newestWrite)
	}
	if m := ch.w.migrator; m != nil && !m.from.matchesTree(first.Tree) {
		ch.w.fail("the copied znodes differ from those of the original (exact-copies)")
	}
	ok, tried := 0, 0
	for _, c := range ch.w.clients {
		ok += c.casOK
		tried += c.casTried
		data, _, _ := healthy[0].readZnode(c.ownZnodePath())
		if got, _ := strconv.Atoi(data); c.createdPaths == len(c.initialPaths()) && (got < c.acked || got > c.tried) {
			ch.w.fail("client %d wrote numbers up to %d, %d of them acknowledged, but its node holds %d "+
				"(answered-is-done)", c.n, c.tried, c.acked, got)
		}
	}
	_, stat, _ := healthy[0].readZnode("/shared")
	shared := int(stat.Version)
	if shared < ok || shared > tried {
		ch.w.fail("the shared counter is at %d after %d acknowledged increments of %d sent (answered-is-done)", shared,
			ok, tried)
	}
}
