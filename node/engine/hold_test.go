package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
)

// witness notes what happens while clients are served, and all answers to syncs.
type witness struct {
	*machine
	saw []string
}

func (w *witness) Sweep(time.Duration) []uint64 {
	if w.state.Mode() == state.ReadWrite {
		w.saw = append(w.saw, "report")
	}
	return nil
}

func (w *witness) ReadIndexReached(uint64) { w.saw = append(w.saw, "answer") }

// Rounds of read indexes may be lost in a break. A lock holder takes the answer to a sync for proof that the leader has
// heard of its session, so the reports come first.
func TestSyncIsAnsweredAfterTheNextReport(t *testing.T) {
	m := boot(t, vfs.NewMemory(), func(o *Options) { o.MinSession = time.Hour }, Member{ID: 1, Voter: true})
	w := &witness{machine: m}
	m.e.clients = asHolder(w)
	m.run(1100 * time.Millisecond) // shortly after a periodic report
	m.e.Do(func(r *replica.Replica) { r.CallElection() })
	if m.settle(); !m.e.hold.active {
		t.Fatal("there is no hold")
	}
	w.saw = nil
	for range 100 {
		if m.e.hold.active {
			m.e.ReadIndex()
			m.run(TickEvery)
		}
	}
	if m.settle(); !slices.Equal(w.saw, []string{"report", "answer"}) {
		t.Errorf("got %v, want a report and then the answer", w.saw)
	}
}
