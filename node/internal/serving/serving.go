// Package serving is the single source of truth for whether a server serves clients, and which ones
// (design note "One state says whether clients are served").
//
// Contract. A Machine has a State and a Shutdown. Only TransitionTo and AdvanceShutdown change them. The event loop decides the
// state; any goroutine may read both, or advance the shutdown. Reading takes no lock. The package does not touch
// connections: the caller that changes the state also closes or wakes them.
package serving

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/invariant"
)

// State says which clients a server serves.
type State uint32

// The states. The numbers of the first five are those of state.Mode.
const (
	// Closed serves no client, usually because there is no leader.
	Closed State = iota
	// ReadWrite serves all clients.
	ReadWrite
	// ReadOnly serves read-only clients after a while without a leader.
	ReadOnly
	// Hidden serves only operators, because the tree is a copy of another cluster's.
	Hidden
	// Mirrored lets clients read such a copy.
	Mirrored
	// Holding keeps the clients of ReadWrite connected while there is no leader. They get the replies to accepted
	// requests as their records are applied, but the server accepts no further request
	// (design note "Clients wait through a change of leader").
	Holding
)

// transitions lists the states that may follow each state. A connection has the rights of the state in which it began,
// so every change passes through Closed, which ends all connections. The exception is Holding, whose purpose is to keep
// the connections.
var transitions = [...][]State{
	Closed:    {ReadWrite, ReadOnly, Hidden, Mirrored},
	ReadWrite: {Closed, Holding},
	Holding:   {Closed, ReadWrite},
	ReadOnly:  {Closed},
	Hidden:    {Closed},
	Mirrored:  {Closed},
}

// CanTransitionTo reports whether the given state may follow s directly.
func (s State) CanTransitionTo(next State) bool { return slices.Contains(transitions[s], next) }

// AcceptsRequests reports whether connections may accept requests.
func (s State) AcceptsRequests() bool { return s != Closed && s != Holding }

// Shutdown says how far a server's shutdown has come. It only advances, and may skip stages. It is separate from the
// State, because a server that drains still serves its clients, or keeps them connected through a change of leader
// (design note "A stopping server answers what it has accepted").
type Shutdown uint32

// The stages of a shutdown, in order.
const (
	// Running is a server that has not been asked to stop.
	Running Shutdown = iota
	// Refusing gives no new connection a session. The server transfers its leadership, and waits for the new leader.
	Refusing
	// Disconnecting no longer waits for a leader, and disconnects each client after its last reply.
	Disconnecting
	// Stopped accepts no connection. The State is Closed, and stays so.
	Stopped
)

// Machine is the serving state of one server. Its zero value is Closed and Running.
type Machine struct {
	// mu orders the changes, because another goroutine may stop the server while the event loop changes the state. Code
	// that holds mu takes no other lock.
	mu       sync.Mutex
	state    atomic.Uint32
	shutdown atomic.Uint32
}

// State returns the current state.
func (m *Machine) State() State { return State(m.state.Load()) }

// ShutdownStage returns the current stage of the shutdown.
func (m *Machine) ShutdownStage() Shutdown { return Shutdown(m.shutdown.Load()) }

// Stopping reports whether the shutdown has begun.
func (m *Machine) Stopping() bool { return m.ShutdownStage() != Running }

// TransitionTo changes the state, which the table of transitions must allow. It does nothing if the server is in that state
// already, or has stopped.
func (m *Machine) TransitionTo(next State) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.ShutdownStage() == Stopped {
		return
	}
	m.transitionTo(next)
}

// transitionTo is the only function that changes the state. mu is held.
func (m *Machine) transitionTo(next State) {
	current := m.State()
	if next == current {
		return
	}
	invariant.Assert(current.CanTransitionTo(next), "the serving state %d cannot follow %d", next, current)
	m.state.Store(uint32(next))
}

// AdvanceShutdown moves the shutdown to a stage, unless it has come that far already.
func (m *Machine) AdvanceShutdown(stage Shutdown) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if stage <= m.ShutdownStage() {
		return
	}
	m.shutdown.Store(uint32(stage))
	if stage == Stopped {
		m.transitionTo(Closed)
	}
}
