package engine

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/node/internal/digests"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// digestMismatches publishes what the comparisons of the servers' trees have found.
type digestMismatches struct {
	count    atomic.Uint64                    // see Engine.DigestMismatches
	observed atomic.Pointer[digests.Mismatch] // for the diagnosis; nil if other servers report it, or if there is none

	// Only the event loop uses these:
	last  *digests.Mismatch
	lines loglimit.Limiter
}

// mismatchLogEvery is how often the log repeats a mismatch that lasts.
const mismatchLogEvery = 10 * time.Minute

// reportDigestMismatch handles the result of a new comparison of the servers' trees. Every server logs a mismatch, but only the
// servers that differ from the majority count it in their metric, so that an alert names them.
func (e *Engine) reportDigestMismatch() {
	m := &e.mismatches
	found, previous := e.replica.DigestMismatch(), m.last
	if found == previous {
		return
	}
	m.last = found
	if found == nil {
		m.observed.Store(nil)
		return
	}
	if !found.HasSameServers(previous) {
		m.lines = loglimit.Limiter{Period: mismatchLogEvery}
	}
	if m.lines.AllowAt(e.lastTick) {
		e.opt.Log.Error().EmbedObject(diagnosis.TreesDiffer).Msg(found.String())
	}
	switch {
	case slices.Contains(found.Suspects, e.opt.Self.ID):
		m.count.Add(1)
		m.observed.Store(found)
	// 'zabkeeper status' asks only members, so the leader reports the mismatch for a follower that is not a member.
	case e.leadsNonMemberAmong(found.Suspects):
		m.observed.Store(found)
	default:
		m.observed.Store(nil)
	}
}

func (e *Engine) leadsNonMemberAmong(servers []zxid.ServerID) bool {
	for _, f := range e.replica.Core().Followers() {
		if !f.Member && slices.Contains(servers, f.Server) {
			return true
		}
	}
	return false
}

func (m *digestMismatches) observations() []diagnosis.Observation {
	found := m.observed.Load()
	if found == nil {
		return nil
	}
	return []diagnosis.Observation{{Code: diagnosis.TreesDiffer, Evidence: found.String()}}
}

// DigestMismatches counts the comparisons in which the trees differed, and this server's tree was not the majority's.
// Any goroutine may call it.
func (e *Engine) DigestMismatches() uint64 { return e.mismatches.count.Load() }
