package sim

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// The settings of this cluster ask for no snapshots, so every server has the whole log. A former leader must truncate its own first.
func TestReturningServerKeepsItsLog(t *testing.T) {
	for name, choose := range map[string]func(*World) *server{"follower": (*World).follower, "leader": (*World).leader} {
		w := busyCluster(t, 1, 3, 60_000, func(p *parameters) { p.longLogBytes = 20_000 })
		away := choose(w)
		other := w.servers[int(away.id)%len(w.servers)]
		w.isolate(away)
		w.await(t, "the log is long", func() bool { return other.disk.LogBytesAfter(away.core().Last()) > 60_000 })
		w.endFaults()
		goal := other.state.Applied()
		w.await(t, "it has caught up", func() bool { return away.serving() && away.state.Applied() >= goal })
		require.Zero(t, w.check.snapshots, name)
		require.Zero(t, away.core().Base(), name)
		w.awaitReplies(t, w.clients)
	}
}
