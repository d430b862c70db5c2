package top

// Sessions is what one server knows about sessions. It checks no rights, so its caller decides who sees what.
type Sessions interface {
	// Sessions returns the sessions that are connected to this server, and the others in its tree.
	Sessions() []Session
	// Paths returns a session's ephemeral znodes, and its watches at this server, sorted. Each list has at most the
	// given number of paths.
	Paths(s *Session, limit int) (ephemerals, watches []Path)
	// VisibleTo returns a function that reports whether a session at this server may list every ancestor of a path.
	// The function is not safe for concurrent use.
	VisibleTo(session uint64) func(path string) bool
	// ServerID returns this server's number.
	ServerID() uint32
}

// Session is a session, and its connection to this server, if it has one.
type Session struct {
	ID         uint64
	Server     uint32 // the server to which the client last connected
	Address    string // includes the port if the client is connected here
	Identities []string
	TimeoutMs  int32
	Ephemerals int

	Connection uint64 // its number; 0 if the client is not connected here
	SinceMs    int64  // when it was opened, since the Unix epoch
	Requests   uint64
	Watches    int
}

// Path is an ephemeral znode or a watch.
type Path struct {
	Path string `json:"path"`
	Kind string `json:"kind,omitempty"` // of a watch: data, children or recursive
}
