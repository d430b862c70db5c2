package serving

import "testing"

// in returns a machine in this state.
func machineIn(s State) *Machine {
	m := &Machine{}
	if s == Holding {
		m.TransitionTo(ReadWrite)
	}
	m.TransitionTo(s)
	return m
}

func panics(f func()) (yes bool) {
	defer func() { yes = recover() != nil }()
	f()
	return false
}

// No connection may outlive the state in which it began, except in a hold.
func TestChangesPassThroughClosed(t *testing.T) {
	for from := Closed; from <= Holding; from++ {
		for to := Closed; to <= Holding; to++ {
			allowed := from == to || from == Closed || to == Closed
			if to == Holding {
				allowed = from == Holding || from == ReadWrite
			}
			if from == Holding && to == ReadWrite {
				allowed = true
			}
			want := from
			if allowed {
				want = to
			}
			m := machineIn(from)
			refused := panics(func() { m.TransitionTo(to) })
			if refused == allowed || m.State() != want {
				t.Errorf("from %d to %d: refused: %t, and the state is %d", from, to, refused, m.State())
			}
		}
	}
}

// The event loop may still decide on a state while another goroutine stops the server.
func TestStoppedServerStaysClosed(t *testing.T) {
	for from := Closed; from <= Holding; from++ {
		for to := Closed; to <= Holding; to++ {
			m := machineIn(from)
			m.AdvanceShutdown(Stopped)
			m.TransitionTo(to)
			if m.State() != Closed {
				t.Errorf("stopped in state %d, the server is in state %d", from, m.State())
			}
		}
	}
}

func TestShutdownOnlyAdvances(t *testing.T) {
	m := machineIn(ReadWrite)
	m.AdvanceShutdown(Disconnecting)
	m.AdvanceShutdown(Refusing)
	if m.ShutdownStage() != Disconnecting || m.State() != ReadWrite {
		t.Errorf("the stage is %d and the state %d, want a server that disconnects clients and serves", m.ShutdownStage(), m.State())
	}
}
