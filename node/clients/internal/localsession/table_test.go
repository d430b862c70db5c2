package localsession

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/internal/worker"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
)

type host struct{ worker.Host }

func (host) Now() time.Duration { return time.Second }
func (host) Random(b []byte)    { clear(b) }

func TestSessionMovesOnlyAfterItsWrites(t *testing.T) {
	shared := state.New(replica.NewState())
	shared.ServingState().TransitionTo(serving.ReadWrite)
	var closed []*int
	table := New(IDBase(1, [16]byte{}, 1), shared, host{}, func(c *int) { closed = append(closed, c) })
	first, second := new(1), new(2)
	wakes := 0
	attach := func(c *int, s tree.Session) (Outcome, tree.Session) {
		return table.Attach(c, Request{Session: s, Mode: state.ReadWrite, NewIsLocal: true}, func() { wakes++ })
	}
	outcome, session := attach(first, tree.Session{TimeoutMs: 1000})
	require.Equal(t, Attached, outcome)
	outcome, _ = attach(second, tree.Session{ID: session.ID, Password: [16]byte{1}})
	require.Equal(t, Refused, outcome)
	require.Empty(t, closed)

	table.AddWritesInFlight(session.ID, 1)
	outcome, _ = attach(second, session)
	require.Equal(t, Wait, outcome)
	require.Equal(t, []*int{first}, closed)
	table.AddWritesInFlight(session.ID, -1)
	outcome, _ = attach(second, session)
	require.Equal(t, Attached, outcome)
	require.Equal(t, 1, wakes)
}
