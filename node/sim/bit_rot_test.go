package sim

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// TestDamagedMinorityHeals: the files of the leader and of a follower get flipped bits, and then another follower gets a new disk. No operator
// helps.
func TestDamagedMinorityHeals(t *testing.T) {
	longtests.Mark(t)
	for seed, prefixes := range [][]string{{"/data/snap/snapshot."}, {"/data/log/log."}, {"/data/snap/snapshot.", "/data/log/log."}} {
		t.Run(fmt.Sprint(prefixes), func(t *testing.T) {
			t.Parallel()
			w := newWorld(uint64(seed), Options{Clients: 3})
			w.params.servers, w.params.spares, w.params.migrates, w.params.editsTables, w.params.snapshotEvery = 5, 0, false, false, 200
			w.build()
			w.run(20_000_000)
			leader := slices.IndexFunc(w.servers, func(s *server) bool { return s.serving() && s.core().IsLeader() })
			if leader < 0 {
				report(t, Result{Err: fmt.Errorf("no server leads: %w", w.err), Trace: w.lines})
			}
			damaged := []*server{w.servers[leader], w.servers[(leader+1)%5]}
			for _, s := range damaged {
				for _, prefix := range prefixes {
					w.flipAll(s, prefix)
				}
			}
			emptied := w.servers[(leader+2)%5]
			w.crashAndRestart(emptied, w.diskRand)
			w.replaceDirectory(emptied)
			emptied.start()
			w.endFaultsAndCheckRecovery()
			report(t, Result{Err: w.err, Trace: w.lines})
			for _, s := range damaged {
				if s.incarnation != 0 {
					t.Errorf("server %d needed a new data directory", s.id)
				}
			}
		})
	}
}

// flipAll damages the first record or block of all files that begin with prefix.
func (w *World) flipAll(s *server, prefix string) {
	dir := prefix[:strings.LastIndex(prefix, "/")]
	names, _ := s.fs.List(dir)
	for _, name := range names {
		if name = dir + "/" + name; strings.HasPrefix(name, prefix) && !strings.HasSuffix(name, ".tmp") {
			w.flipBit(s, name, 560)
		}
	}
	if !s.damaged {
		w.fail("server %d has no files %s", s.id, prefix)
	}
}
