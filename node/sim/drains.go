package sim

import (
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// drainRandomServers stops a server as SIGTERM does, so that it drains its clients first. Half of the time it stops the leader
// instead of s, and sometimes it stops all servers at once.
func (w *World) drainRandomServers(s *server, r *rand.Rand) {
	chosen := []*server{s}
	switch r.IntN(6) {
	case 0:
		chosen = w.servers
	case 1, 2, 3:
		w.withLeader(func(leader *server) { chosen[0] = leader })
	}
	for _, s := range chosen {
		if s.up {
			w.trace("server %d drains", s.id)
			s.delayReplies(r)
			s.engine.Drain(func(bool) {
				s.later(0, func() {
					w.check.noteDrained(s)
					if r.IntN(2) == 0 {
						w.restartCleanly(s, r)
					} else {
						w.killAndRestart(s, r)
					}
				})
			})
		}
	}
}

// delayReplies delays the replies to some clients of a server by up to 1.6 s, which is longer than a closed connection
// usually lingers.
func (s *server) delayReplies(r *rand.Rand) {
	for _, sock := range s.sockets {
		if r.IntN(3) == 0 {
			sock.delayReplies(r.Int64N(1_600_000))
		}
	}
}

// drainResult is what happens to the clients in one drain.
type drainResult struct {
	server       zxid.ServerID
	warned       bool                   // the server has logged that some clients did not get their replies
	drainedConns map[uint64]drainedConn // by connection
}

// drainedConn is a connection that a stopping server has closed, with the last record for which its client got a reply.
type drainedConn struct {
	client   int
	answered zxid.Zxid
}

func (h recordingClients) StopAccepting() (disconnectClients func() (left, inDoubt int)) {
	h.s.drainResult = &drainResult{server: h.s.id, drainedConns: make(map[uint64]drainedConn)}
	return h.Service.StopAccepting()
}

// detectUnfinishedDrain is a hook that gets the warnings in the server's log.
func (s *server) detectUnfinishedDrain(_ *zerolog.Event, _ zerolog.Level, message string) {
	if s.drainResult != nil && strings.HasPrefix(message, "stopping before all clients have their answers") {
		s.drainResult.warned = true
	}
}

// noteClosed records that a client sees the end of its connection. d is nil if the server did not drain.
func (d *drainResult) noteClosed(sock *socket) {
	if d != nil && sock.c.hasSession && sock.c.conn == sock {
		d.drainedConns[sock.conn.ID()] = drainedConn{sock.c.n, sock.c.lastZxid}
	}
}

// noteDrained records that a server stops at the end of its drain. Unless it has logged a warning, all its clients must
// have their replies; see checkDrainedWrites.
func (ch *checker) noteDrained(s *server) {
	if !s.drainResult.warned {
		ch.drainResults = append(ch.drainResults, s.drainResult)
	}
}

// requireCleanDrain gracefully stops a server of a healthy cluster. That server must not be the leader when it exits,
// and the other servers must keep their clients. Every write of its own clients that is committed must get a reply
// (rule drain-leaves-no-doubt).
func (w *World) requireCleanDrain(r *rand.Rand) {
	s := w.servers[r.IntN(len(w.servers))]
	if i := slices.IndexFunc(w.clients, func(c *client) bool { return c.hasSession }); i >= 0 {
		s = w.clients[i].conn.s
	}
	if r.IntN(2) == 0 {
		w.withLeader(func(leader *server) { s = leader })
	}
	if w.err != nil || w.mode == Liveness || !s.serving() || !s.mustKeepClients() {
		return
	}
	ended := false
	w.trace("server %d drains", s.id)
	for _, o := range w.servers {
		o.slowDisk = 40_000 // so that writes are in flight
	}
	for range 5 {
		for _, c := range w.clients {
			if c.hasSession && c.conn.s == s {
				c.user.next()
			}
		}
	}
	s.delayReplies(r)
	w.run(2_000)
	s.engine.Drain(func(complete bool) {
		ended = true
		if s.mustKeepClients() && (!complete || s.drainResult.warned) {
			w.fail("server %d could not answer its clients before it stopped (drain-leaves-no-doubt)", s.id)
		}
		if s.core().IsLeader() && s.engine.Replica().Election().RoomElsewhere() {
			w.fail("server %d stops while it leads (drain-leaves-no-doubt)", s.id)
		}
	})
	w.faultFree, w.faultFreeSince = true, w.sched.now
	for began := w.sched.now; !ended && w.err == nil; w.run(50_000) {
		if w.sched.now-began > engine.DrainMax.Microseconds()+1_000_000 {
			w.fail("server %d is still draining (drain-leaves-no-doubt)", s.id)
		}
	}
	w.faultFree = false
	w.endFaults()
	if w.err != nil {
		return
	}
	w.check.noteDrained(s)
	s.stop()
	s.fs.SimulateProcessDeath()
	w.network.onCrash(s)
	w.repairUntilServing(w.servers, r)
}

// checkDrainedWrites checks, for every drain without a warning, that the clients got replies to all their committed
// writes.
func (ch *checker) checkDrainedWrites() {
	for _, drain := range ch.drainResults {
		for _, e := range ch.order {
			q := ch.proposals[e.zxid]
			d, disconnected := drain.drainedConns[tree.RequestConnection(q.number)]
			if q.origin != drain.server || !disconnected || ch.needsNoReply[e.zxid] {
				continue
			}
			if e.zxid > d.answered {
				ch.w.fail("server %d stopped without a warning, and without answering a write of client %d that is committed as %s "+
					"(drain-leaves-no-doubt)", drain.server, d.client, e.zxid)
			}
		}
	}
}
