package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/zab"
)

// replaceMachine loses a voter, and replaces it as docs/operate/members.md says: an empty server starts at a new
// address, and either the row is edited in all node tables, or 'node replace' runs. The new server must get the vote
// without a restart of any other server (rule lost-row-needs-no-restart). Call replaceMachine only when all servers run
// with the same node table, and the members match that table.
func (w *World) replaceMachine(r *rand.Rand) {
	if w.err != nil || w.params.rewritesTables {
		return
	}
	members := w.newestCommittedConfig().Members
	lost := w.servers[members[r.IntN(len(members))].ID-1]
	row := lost.row()
	if row.Observer || !w.canLoseDirectory(lost) {
		return
	}
	w.lostAddress = row.ElectionAddress()
	row.Host += "-new"
	edited := slices.Clone(lost.table)
	edited.row(lost.id).Address = row.String()

	w.trace("the machine of server %d is replaced by %s", lost.id, row.Host)
	lost.stop()
	lost.fs = lost.fs.CloneAfterPowerCut(r)
	w.network.onCrash(lost)
	t := w.swapInEmptyMachine(lost, w.randomStream(55))
	byCommand := r.IntN(2) == 0
	if byCommand {
		t.replacement.table = edited
	} else {
		for _, m := range members {
			w.servers[m.ID-1].rewritten = edited
		}
	}
	w.run(1_100_000 + r.Int64N(1_000_000)) // wait for the servers' cached node tables to expire, which takes a second
	t.oldRelease = r.IntN(2) == 0
	t.replacement.joins = byCommand
	t.replacement.start()
	if r.IntN(3) == 0 {
		w.runReplacedMachineBriefly(t)
	}
	if w.reconfigureUntilVoter(t.replacement, edited) && w.repairUntilServing(w.servers, r) && r.IntN(4) > 0 {
		w.requireFormerMachineStaysOut(t)
	}
	w.stopReplacedMachine()
	if w.err == nil {
		w.repairUntilServing(w.servers, r)
	}
}

// runReplacedMachineBriefly starts the lost machine at a random moment during its replacement, and lets it run for a while.
func (w *World) runReplacedMachineBriefly(t *replacementPair) {
	w.run(t.r.Int64N(1_000_000))
	t.former.start()
	w.run(t.r.Int64N(3_000_000))
	t.former.stop()
	t.former.fs.SimulateProcessDeath()
	w.network.onCrash(t.former)
}

// reconfigureUntilVoter runs until the members match the given node table, and the data directory of s holds the vote of its server
// number.
func (w *World) reconfigureUntilVoter(s *server, edited table) bool {
	for range recoverySecondsMax {
		if w.err != nil {
			return false
		}
		cfg := w.newestCommittedConfig()
		if sameMembers(cfg.Members, edited) && cfg.Member(s.id).Incarnation == zab.Incarnation(s.dataDirIncarnation()) {
			return true
		}
		if s.joins && !sameMembers(cfg.Members, edited) {
			w.withLeader(func(leader *server) { leader.submitReconfig([]string{s.row().Line()}, nil) })
		}
		w.run(1_000_000)
	}
	w.fail("the new machine of server %d has not got its vote (lost-row-needs-no-restart)", s.id)
	return false
}

// requireFormerMachineStaysOut starts the lost machine again, and restarts its replacement. The former machine must stay out of the
// cluster, and must not lock the replacement out (rule votes-belong-to-directories).
func (w *World) requireFormerMachineStaysOut(t *replacementPair) {
	former, replacement := t.former, t.replacement
	w.trace("the former server %d returns", former.id)
	former.start()
	w.run(t.r.Int64N(2_000_000))
	replacement.stop()
	replacement.fs.SimulateProcessDeath()
	w.network.onCrash(replacement)
	w.run(2_000_000 + t.r.Int64N(2_000_000))
	if w.err != nil {
		return
	}
	// A former machine that no longer claims a vote has stored the membership change. It then looks like a new data
	// directory, so the check does not apply.
	if former.engine.LastConfigZxidAsVoter() != 0 {
		w.checkReplacedMachineRefused(t)
	}
	replacement.start()
	for second := 0; w.err == nil && !replacement.serving(); second++ {
		if second == recoverySecondsMax/6 {
			w.fail("the former server %d locks its replacement out (votes-belong-to-directories)", former.id)
		}
		w.run(1_000_000)
	}
}

// checkReplacedMachineRefused checks that a replaced machine serves no clients, and that operators learn of it.
func (w *World) checkReplacedMachineRefused(t *replacementPair) {
	if t.former.serving() {
		w.fail("the former server %d serves clients (votes-belong-to-directories)", t.former.id)
	}
	isAboutIt := func(o diagnosis.Observation) bool { return o.Code == diagnosis.ReplacedRuns }
	namesIt := func(s *server) bool { return s.up && slices.ContainsFunc(s.engine.Problems(), isAboutIt) }
	if !t.oldRelease && !slices.ContainsFunc(w.servers, namesIt) {
		w.fail("no server reports that the former server %d runs (votes-belong-to-directories)", t.former.id)
	}
}

// reloadEditedTable returns the node table as it is in the server's file now.
func (s *server) reloadEditedTable() (members []engine.Member, hash uint64) {
	if s.rewritten == nil {
		return nil, 0
	}
	s.reread = s.rewritten
	for _, m := range s.reread {
		members = append(members, s.w.engineMember(m))
	}
	return members, s.reread.hash()
}
