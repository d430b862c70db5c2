package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/zab"
)

// replaceMachine loses a voter for good, and replaces it as docs/operate/members.md says: its row gets a new address in all
// node tables, and an empty server starts there. It must get the vote without a restart of any other server
// (rule lost-row-needs-no-restart). The members must be those of the table with which they all run.
func (w *World) replaceMachine(r *rand.Rand) {
	if w.err != nil || w.par.rewrites || w.par.oldServers != 0 {
		return
	}
	members := w.newestMembers().Members
	lost := w.servers[members[r.IntN(len(members))].ID-1]
	row := lost.row()
	if row.Observer || !w.maySpare(lost) {
		return
	}
	w.lostAddress = row.ElectionAddress()
	row.Host += "-new"
	edited := slices.Clone(lost.table)
	edited.row(lost.id).Address = row.String()

	w.trace("the machine of server %d is replaced by %s", lost.id, row.Host)
	lost.stop()
	w.network.crashed(lost)
	for _, m := range members {
		w.servers[m.ID-1].rewritten = edited
	}
	w.run(1_100_000 + r.Int64N(1_000_000)) // a server relies on what it has read in its file for a second
	w.replaceDirectory(lost)
	lost.rewritten = edited
	lost.joins = false
	lost.start()
	for range recoverySecondsMax {
		cfg := w.newestMembers()
		if sameMembers(cfg.Members, edited) && cfg.Member(lost.id).Incarnation == zab.Incarnation(lost.identity()) {
			w.awaitServing(w.servers, r)
			return
		}
		w.run(1_000_000)
	}
	w.fail("the new machine of server %d has not got its vote (lost-row-needs-no-restart)", lost.id)
}

// readTable returns the node table as it is in the server's file now.
func (s *server) readTable() (members []engine.Member, hash uint64) {
	if s.rewritten == nil {
		return nil, 0
	}
	s.reread = s.rewritten
	for _, m := range s.reread {
		members = append(members, s.w.place(m))
	}
	return members, s.reread.hash()
}
