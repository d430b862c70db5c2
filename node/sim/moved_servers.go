package sim

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// anyHost is the wildcard address. A server that has it in its own row of the node table learns its host name from the
// other servers.
const anyHost = "0.0.0.0"

// withHost returns a table in which one server has another host.
func (t table) withHost(id zxid.ServerID, host string) table {
	edited := slices.Clone(t)
	if m := edited.row(id); m != nil {
		at, _ := wire.ParseEnsembleServer(m.Line())
		at.Host = host
		m.Address = at.String()
	}
	return edited
}

// learnedHostError ends the run of a server that has found its own host in another server's table.
type learnedHostError struct{ host string }

func (e *learnedHostError) Error() string { return "other servers know this one as " + e.host }

// learnOwnHostFromTable implements engine.Options.TableDiffers as package server does for a row with anyHost.
func (s *server) learnOwnHostFromTable(_ zxid.ServerID, text string) error {
	if s.row().Host != anyHost {
		return nil
	}
	for line := range strings.Lines(text) {
		if words := strings.Fields(line); words[0] == fmt.Sprint(s.id) {
			return &replica.MisconfiguredError{Err: &learnedHostError{words[1]}}
		}
	}
	return nil
}

// restartAs restarts a server with the host that it has learned.
func (s *server) restartAs(host string) {
	s.w.killWithoutRestart(s)
	s.table = s.table.withHost(s.id, host)
	s.start()
}

// killWithoutRestart ends a process, and does not start it again.
func (w *World) killWithoutRestart(s *server) {
	s.stop()
	s.fs.SimulateProcessDeath()
	w.network.onCrash(s)
}

// maybeMoveServer moves a random member in some runs. Call it only when all servers run with the same node table, and
// the members match that table.
func (w *World) maybeMoveServer(r *rand.Rand) {
	if w.err != nil || w.params.rewritesTables || r.IntN(2) == 0 {
		return
	}
	members := w.newestCommittedConfig().Members
	if len(members) > 1 {
		moved := w.servers[members[r.IntN(len(members))].ID-1]
		w.moveServer(moved, r.IntN(2) == 0, r)
	}
}

// moveServer moves a member with its data directory, as docs/operate/members.md says. The moved server must serve
// before the other servers restart. After they have restarted, the list of members must show its new address.
func (w *World) moveServer(moved *server, hasAnyHost bool, r *rand.Rand) {
	w.trace("server %d moves", moved.id)
	w.killWithoutRestart(moved)
	w.lostAddress = moved.row().ElectionAddress()
	edited := moved.table.withHost(moved.id, moved.row().Host+"-moved")
	for _, m := range edited {
		w.servers[m.ID-1].rewritten = edited
	}
	if hasAnyHost {
		moved.rewritten = edited.withHost(moved.id, anyHost)
	}
	w.run(1_100_000) // wait for the servers' cached node tables to expire, which takes a second
	moved.start()
	if !w.repairUntilServing([]*server{moved}, r) {
		return
	}
	for _, m := range edited {
		if m.ID != moved.id {
			w.restartWithTable(w.servers[m.ID-1], edited, r)
		}
	}
	for range recoverySecondsMax {
		if !w.repairUntilServing(w.servers, r) || sameMembers(w.newestCommittedConfig().Members, edited) {
			return
		}
	}
	w.fail("the members have not got the new address of server %d (quorum-of-tables)", moved.id)
}
