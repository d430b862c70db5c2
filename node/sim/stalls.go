package sim

import "math/rand/v2"

// A pause stops a whole process, but a goroutine can also stall while the others run: it waits for a lock, a disk or a
// page fault.

// stalls are the workers of one server that are stalled.
type stalls struct {
	until map[string]int64 // by the name of the worker
	steps []func()         // the steps that continue when a stall ends
}

// stallable are the names of all workers.
var stallable = append([]string{"scrubber", "snapshot opener", "snapshot verifier"}, workerKinds...)

func (t *task) stalled() bool {
	return max(t.stalledUntil, t.s.stalls.until[t.name]) > t.s.w.sched.now
}

// stallWorker stops one worker of a server for a while.
func (w *World) stallWorker(s *server, r *rand.Rand) {
	name, us := stallable[r.IntN(len(stallable))], r.Int64N(8_000_000)
	if name != connection {
		s.stall(name, us)
		return
	}
	if len(s.sockets) > 0 && s.up {
		sock := s.sockets[r.IntN(len(s.sockets))]
		w.trace("the connection of client %d to server %d stalls", sock.c.n, s.id)
		sock.task.stalledUntil = w.sched.now + us
		sock.stallEnds = sock.task.stalledUntil
		w.sched.after(us, s.retryStalledSteps)
	}
}

// stallGraceUs is how long a connection stays excused after its stall has ended. The server needs that time to report
// the waiting requests to the leader, and to notice that the leader does not confirm the report.
const stallGraceUs = 500_000

// excusedByStall reports whether the connection's worker is stalled at this time, or was a moment before.
func (sock *socket) excusedByStall(at int64) bool {
	return sock.stallEnds != 0 && at <= sock.stallEnds+stallGraceUs
}

// stallLoop stops the event loop of the leader or of another server, while its connections go on.
func (w *World) stallLoop(s *server, r *rand.Rand) {
	if r.IntN(2) == 0 {
		w.withLeader(func(leader *server) { s = leader })
	}
	s.stall(eventLoop, r.Int64N(8_000_000))
}

func (s *server) stall(name string, us int64) {
	s.w.trace("the %s of server %d stalls for %d ms", name, s.id, us/1000)
	if s.stalls.until == nil {
		s.stalls.until = make(map[string]int64)
	}
	s.stalls.until[name] = max(s.stalls.until[name], s.w.sched.now+us)
	s.w.sched.after(us, s.retryStalledSteps)
}

// endStalls lets all workers of the server run again.
func (s *server) endStalls() {
	clear(s.stalls.until)
	for _, sock := range s.sockets {
		sock.task.stalledUntil = 0
		sock.stallEnds = min(sock.stallEnds, s.w.sched.now)
	}
	s.retryStalledSteps()
}

// retryStalledSteps tries the waiting steps again. Those whose stall goes on will wait again.
func (s *server) retryStalledSteps() {
	steps := s.stalls.steps
	s.stalls.steps = nil
	for _, do := range steps {
		s.w.sched.after(0, do)
	}
	if len(steps) > 0 {
		s.resumedAt = s.w.sched.now
	}
}

// isStalled reports whether the process, or a worker of one of these names, is stalled.
func (s *server) isStalled(names ...string) bool {
	for _, name := range names {
		if s.stalls.until[name] > s.w.sched.now {
			return true
		}
	}
	return s.paused()
}

// delayLink delays the messages from one server to another, as a snapshot or a slow receiver does. Pings and pongs get through.
func (w *World) delayLink(s *server, r *rand.Rand) {
	d := direction{s.id, w.servers[r.IntN(len(w.servers))].id}
	w.withLeader(func(leader *server) { d[1] = leader.id })
	if r.IntN(2) == 0 {
		d = direction{d[1], d[0]}
	}
	w.network.queued[d] = w.sched.now + r.Int64N(5_000_000)
}
