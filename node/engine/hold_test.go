package engine

import (
	"slices"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// recordingClients notes what happens while clients are served, and all answers to syncs.
type recordingClients struct {
	*machine
	calls []string
}

func (w *recordingClients) SweepTimeouts(time.Duration) []uint64 {
	if w.machine.state.Mode() == state.ReadWrite {
		w.calls = append(w.calls, "report")
	}
	return nil
}

func (w *recordingClients) ReadIndexReached(uint64) { w.calls = append(w.calls, "answer") }

// Rounds of read indexes may be lost in a break. A lock holder takes the answer to a sync for proof that the leader knows
// that its session is active, so the reports come first.
func TestSyncIsAnsweredAfterTheNextReport(t *testing.T) {
	m := bootMachine(t, vfs.NewMemory(), func(o *Options) { o.MinSession = time.Hour }, Member{ID: 1, Voter: true})
	w := &recordingClients{machine: m}
	m.e.clients = w
	m.run(1100 * time.Millisecond) // shortly after a periodic report
	m.e.RunInLoop(func(r *replica.Replica) { r.CallElection() })
	if m.settle(); !m.e.isHoldingClients() {
		t.Fatal("there is no hold")
	}
	w.calls = nil
	for range 100 {
		if m.e.isHoldingClients() {
			m.e.ReadIndex()
			m.run(TickEvery)
		}
	}
	if m.settle(); !slices.Equal(w.calls, []string{"report", "answer"}) {
		t.Errorf("got %v, want a report and then the answer", w.calls)
	}
}

func TestHoldLooksClosedAndEnds(t *testing.T) {
	m := bootMachine(t, vfs.NewMemory(), nil, Member{ID: 1, Voter: true})
	m.run(time.Second)
	m.e.RunInLoop(func(r *replica.Replica) { r.CallElection() })
	m.settle()
	if !m.e.isHoldingClients() || m.state.Mode() != state.Closed {
		t.Fatalf("the state is %d and the mode %d, want a hold that looks closed", m.e.serving.State(), m.state.Mode())
	}
	m.e.disconnectHeldClients(holdEndNoLeader)
	if got := m.e.serving.State(); got != serving.Closed {
		t.Errorf("after the hold, the state is %d", got)
	}
}
