package sim

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

// Rule failed-leader-waits.
func TestLeaderSoonAfterALongFault(t *testing.T) {
	longtests.Mark(t)
	for kind, fault := range longFaults {
		t.Run(fault.kind, func(t *testing.T) {
			for seed := range uint64(max(*seedsFlag/3, 1)) {
				w := newWorld(seed+1, Options{})
				p := &w.params
				p.servers, p.spares, p.clients, p.migrates, p.editsTables = 3+2*int(seed%2), 0, 0, false, false
				w.build()
				if r := w.randomStream(8); w.repairUntilServing(w.servers, r) {
					w.runLongFault(kind, r, w.run)
				}
				report(t, Result{Err: w.err, Trace: w.lines})
			}
		})
	}
}
