package sim

import (
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/tree"
)

// Connections must pause as the table in package flowcontrol says (rule every-pause-ends).

// pauses counts the steps of connections. The first index is the reason for the pause before the step, and the second
// is the reason for the pause after it.
type pauses [flowcontrol.Reasons][flowcontrol.Reasons]int

// checkAndRecordPause checks how a step of the connection has ended.
func (sock *socket) checkAndRecordPause(next worker.Next) {
	w := sock.c.w
	reason := sock.conn.PauseReason()
	if (next.State == worker.Parked) != (reason != flowcontrol.None) || (next.At != 0) != reason.Rule().Timed {
		w.fail("the connection of client %d ends a step with %+v, but its pause is %q (every-pause-ends)", sock.c.n, next, reason)
	}
	w.pauses[sock.pause][reason]++
	sock.pause = reason
	sock.pausedAt = w.sched.now
}

// pauseUsMax is how long a connection may stay parked while nothing is broken.
const pauseUsMax = 3_000_000

// checkPausesEnd checks that no connection has missed the end of its pause. Unlike a client's timeout, this check also
// covers connections whose clients have left.
func (ch *checker) checkPausesEnd() {
	w := ch.w
	for _, s := range w.servers {
		if !s.up || !s.mustAnswer() || w.mode == Lasting {
			continue
		}
		for _, sock := range s.sockets {
			if sock.pause != flowcontrol.None && w.sched.now-max(sock.pausedAt, w.faultFreeSince) > pauseUsMax {
				w.fail("server %d has paused client %d for %q since %.3f s, although nothing is broken (every-pause-ends)",
					s.id, sock.c.n, sock.pause, float64(sock.pausedAt)/1e6)
			}
		}
	}
}

// checkPausedAreReported checks, after a server has collected its active sessions, that it has included the sessions
// whose connections it has paused, if that kind of pause keeps a session alive.
func (ch *checker) checkPausedAreReported(s *server) {
	if !s.serving() {
		return
	}
	for _, sock := range s.sockets {
		session, _ := sock.conn.Session()
		if session == 0 || tree.IsLocalSession(session) || !sock.pause.Rule().Alive || sock.hungUp {
			continue
		}
		if s.touchedAt[session] != ch.w.sched.now {
			ch.w.fail("server %d has paused client %d for %q, but does not report its session (every-pause-ends)",
				s.id, sock.c.n, sock.pause)
		}
	}
}
