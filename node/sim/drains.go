package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// terminate stops a server as SIGTERM does: the leader half of the time, and sometimes all servers at once.
func (w *World) terminate(s *server, r *rand.Rand) {
	chosen := []*server{s}
	switch r.IntN(6) {
	case 0:
		chosen = w.servers
	case 1, 2, 3:
		w.atLeader(func(leader *server) { chosen[0] = leader })
	}
	for _, s := range chosen {
		if s.up {
			w.trace("server %d drains", s.id)
			s.engine.Drain(func(bool) { s.later(0, func() { w.kill(s, r) }) })
		}
	}
}

// dismissal is a connection that a stopping server has closed, with the last record that its client got an answer to.
type dismissal struct {
	client     int
	connection uint64
	answered   zxid.Zxid
}

func (k *checker) noteDismissal(of *socket) {
	if of.s.engine.Stopping() {
		k.dismissals = append(k.dismissals, dismissal{of.c.n, of.conn.ID(), of.c.lastZxid})
	}
}

// demandDrain stops a server of a healthy cluster. It must not lead at the end, the others must keep their clients, and no write of its
// own clients may be carried out without an answer (rule drain-leaves-no-doubt).
func (w *World) demandDrain(r *rand.Rand) {
	s := w.servers[r.IntN(len(w.servers))]
	if i := slices.IndexFunc(w.clients, func(c *client) bool { return c.welcomed }); i >= 0 {
		s = w.clients[i].conn.s
	}
	if r.IntN(2) == 0 {
		w.atLeader(func(leader *server) { s = leader })
	}
	if w.err != nil || w.mode == Liveness || w.par.oldServers != 0 || !s.serving() || !s.mustKeepClients() {
		return
	}
	k, ended := w.check, false
	k.dismissals = nil
	w.trace("server %d drains", s.id)
	before := len(k.order)
	for _, o := range w.servers {
		o.slowDisk = 40_000 // so that writes are in flight
	}
	for range 5 {
		for _, c := range w.clients {
			if c.welcomed && c.conn.s == s {
				c.user.next()
			}
		}
	}
	w.run(2_000)
	s.engine.Drain(func(complete bool) {
		ended = true
		if s.mustKeepClients() && !complete {
			w.fail("server %d could not answer its clients before it stopped (drain-leaves-no-doubt)", s.id)
		}
		if s.core().IsLeader() && s.engine.Replica().Election().RoomElsewhere() {
			w.fail("server %d stops while it leads (drain-leaves-no-doubt)", s.id)
		}
	})
	w.calm, w.calmSince = true, w.sched.now
	for began := w.sched.now; !ended && w.err == nil; w.run(50_000) {
		if w.sched.now-began > engine.DrainMax.Microseconds()+1_000_000 {
			w.fail("server %d is still draining (drain-leaves-no-doubt)", s.id)
		}
	}
	w.calm = false
	w.heal()
	excused := !s.mustKeepClients()
	s.stop()
	s.fs.Kill()
	w.network.crashed(s)
	if w.awaitServing(w.servers, r) && !excused {
		k.leftNoDoubt(s, k.order[before:])
	}
}

// leftNoDoubt checks that the dismissed clients got answers to those of their writes that are among these committed records.
func (k *checker) leftNoDoubt(s *server, committed entries) {
	for _, e := range committed {
		q := k.proposals[e.zxid]
		i := slices.IndexFunc(k.dismissals, func(d dismissal) bool { return d.connection == tree.RequestConnection(q.number) })
		if q.origin == s.id && i >= 0 && tree.RequestSequence(q.number) > 1 && e.zxid > k.dismissals[i].answered {
			k.w.fail("server %d stopped without answering a write of client %d, which is committed as %s (drain-leaves-no-doubt)",
				s.id, k.dismissals[i].client, e.zxid)
		}
	}
}
