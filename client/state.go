package client

// State is the state of a session.
type State int

// The states. The last three are final, except for StateExpired with Options.RenewSession.
const (
	StateConnecting State = iota
	StateConnected
	// StateConnectedReadOnly means that the client is connected to a server that has no leader, so only reads work. See
	// Options.ReadOnly.
	StateConnectedReadOnly
	StateExpired
	StateAuthFailed
	StateClosed
)

// String returns the word that ZooKeeper's shell prints.
func (s State) String() string {
	return [...]string{"CONNECTING", "CONNECTED", "CONNECTEDREADONLY", "EXPIRED", "AUTH_FAILED", "CLOSED"}[s]
}

// StateChange is passed to Options.OnState.
type StateChange struct {
	State State
	// Server is the server that the client connected to, lost, or failed to reach.
	Server string
	// Err is why the connection was lost or could not be made.
	Err error
}
