package sim

import (
	"math/rand/v2"
	"slices"
)

// This file checks the promise of 'status --may-stop': after a yes, the clients keep their service
// (rule one-server-keeps-serving).

// omission implements engine.Options.Refusal.
func (s *server) omission() string {
	if s.omits {
		return "the settings omit a protection"
	}
	return ""
}

// maybeRollOutOmission is an operator who restarts the servers one at a time, and relies on the leader's verdict alone. Most
// servers get settings that omit a protection. A second round corrects them, which the verdicts must allow.
func (w *World) maybeRollOutOmission(r *rand.Rand) {
	if w.err != nil || len(w.copies) > 0 || r.IntN(2) == 0 || !w.repairUntilServing(w.servers, r) {
		return
	}
	w.run(1_000_000)
	for _, i := range r.Perm(len(w.servers)) {
		w.restartIfAllowed(w.servers[i], r.IntN(8) > 0, r)
	}
	for _, s := range w.servers {
		if s.omits && !w.restartIfAllowed(s, false, r) && w.err == nil && w.quorumWithout(map[*server]bool{s: true}) {
			w.fail("server %d serves no clients, but may not stop to be corrected (one-server-keeps-serving)", s.id)
		}
	}
}

// restartIfAllowed restarts a server with new settings if its leader agrees within a few seconds, and reports whether it has.
func (w *World) restartIfAllowed(s *server, omits bool, r *rand.Rand) bool {
	const patienceUs, pollUs = 5_000_000, 50_000
	for end := w.sched.now + patienceUs; !w.leaderAllowsStop(s); w.run(pollUs) {
		if w.err != nil || w.sched.now > end {
			return false
		}
	}
	w.trace("server %d may stop; its next settings omit a protection: %t", s.id, omits)
	hadService := w.someMemberServes()
	s.stop()
	s.fs.SimulateProcessDeath()
	w.network.onCrash(s)
	w.run(1_000_000 + r.Int64N(1_000_000)) // so that the others notice
	for end := w.sched.now + recoverySecondsMax*1_000_000; hadService && w.err == nil && !w.someMemberServes(); w.run(pollUs) {
		if w.sched.now > end {
			w.fail("the leader has allowed server %d to stop, and now no member serves clients (one-server-keeps-serving)", s.id)
		}
	}
	if w.err != nil {
		return false
	}
	s.omits = omits
	s.start()
	w.run(r.Int64N(300_000)) // the next question may come at any point of the start
	return true
}

// leaderAllowsStop asks the leader, which may be one that serves no clients.
func (w *World) leaderAllowsStop(s *server) bool {
	i := slices.IndexFunc(w.servers, func(o *server) bool { return o.isCoreServing() && o.core().IsLeader() })
	if i < 0 {
		return false
	}
	leader := w.servers[i]
	margin, _ := leader.engine.Replica().FaultTolerance(leader.core().Last())
	verdict := margin.Of(uint32(s.id))
	return verdict != nil && verdict.MayStop
}

func (w *World) someMemberServes() bool {
	return slices.ContainsFunc(w.servers, func(s *server) bool {
		return s.serving() && s.core().Serving() && s.core().Configuration().Member(s.id) != nil
	})
}
