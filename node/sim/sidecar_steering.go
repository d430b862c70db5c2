package sim

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/sidecar/steering"
)

// steeringState is the part of a sidecar's state that package steering needs to decide when and where to move the connection.
type steeringState struct {
	home, lost    *server
	waitsSinceMs  int64 // since when it has waited for a reply; 0 if its server owes none
	receivedAtMs  int64
	calmSinceMs   int64
	returnDelayMs int64
}

const inspectIntervalUs = 100_000

// chooseServer returns the next server of a search, or nil.
func (sc *sidecar) chooseServer() *server {
	servers := slices.DeleteFunc(slices.Clone(sc.c.w.servers), func(s *server) bool {
		return slices.Contains(sc.search.tried, s) || slices.Contains(sc.search.refused, s) || !sc.mayTryServer(s)
	})
	var candidates []steering.Candidate
	for _, s := range servers {
		candidates = append(candidates, steering.Candidate{Lost: s == sc.lost, Home: s == sc.home})
	}
	if i := steering.Choose(candidates, sc.c.w.sidecarRand); i >= 0 {
		return servers[i]
	}
	return nil
}

func (sc *sidecar) beginWait() {
	if sc.waitsSinceMs == 0 {
		sc.waitsSinceMs = sc.nowMs()
	}
}

func (sc *sidecar) beginCooldown() {
	sc.calmSinceMs = sc.nowMs()
	sc.returnDelayMs = steering.ReturnDelayMs(sc.c.w.sidecarRand)
}

func (sc *sidecar) waitState() steering.Wait {
	w := steering.Wait{TimeoutMs: int64(sc.c.timeoutMs), MayMove: sc.ledger.MayMove(sc.nowMs())}
	if sc.waitsSinceMs != 0 {
		w.SilentMs = sc.nowMs() - sc.waitsSinceMs
	}
	if sc.ledger.GetsHeartbeats() {
		w.QuietMs = sc.nowMs() - sc.receivedAtMs
	}
	return w
}

// scheduleMoveChecks checks periodically whether the sidecar should move its connection.
func (sc *sidecar) scheduleMoveChecks() {
	sc.c.w.sched.after(inspectIntervalUs, func() {
		if sc.ended {
			return
		}
		if sc.ledger.Waits() {
			sc.beginWait()
		}
		switch {
		case sc.isLookingForServer():
		case sc.waitState().NeedsSurvey():
			sc.probeAndMaybeLeave()
			return
		// A sidecar returns to its first server only while faults happen, because the final checks must know which
		// clients each server has.
		case sc.sock.s != sc.home && sc.c.w.faulty:
			sc.maybeReturnToPreferredServer()
		}
		sc.scheduleMoveChecks()
	})
}

// probeResult returns how a server reacts to a probe now.
func (sc *sidecar) probeResult(s *server) steering.Answer {
	switch {
	case !s.up || s.paused() || sc.c.isCutOff():
		return steering.Silent
	case s.serving():
		return steering.Ready
	}
	return steering.Alive
}

func (sc *sidecar) probeAndMaybeLeave() {
	sock := sc.sock
	own, best := sc.probeResult(sock.s), steering.Silent
	for _, s := range sc.c.w.servers {
		best = max(best, sc.probeResult(s))
	}
	sc.c.w.sched.after(sc.waitState().SurveyMs()*1000, func() {
		if sc.sock == sock && sc.waitState().Leaves(max(own, sc.probeResult(sock.s)), best) {
			sc.leaveServer()
		}
		sc.scheduleMoveChecks()
	})
}

func (sc *sidecar) maybeReturnToPreferredServer() {
	if !sc.home.up {
		sc.calmSinceMs = sc.nowMs()
	}
	a := steering.Absence{
		TimeoutMs: int64(sc.c.timeoutMs),
		CalmMs:    sc.nowMs() - sc.calmSinceMs,
		DelayMs:   sc.returnDelayMs,
		Surplus:   1,
	}
	if a.Returns(sc.probeResult(sc.sock.s), sc.probeResult(sc.home)) && sc.ledger.AtRest(sc.nowMs()) {
		sc.leaveServer()
	}
}

func (sc *sidecar) leaveServer() {
	sc.c.w.trace("the sidecar of client %d leaves server %d", sc.c.n, sc.sock.s.id)
	sc.sock.hangUp()
	sc.onDisconnect(sc.sock)
}
