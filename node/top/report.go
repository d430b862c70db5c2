package top

// Report says who uses the cluster most.
type Report struct {
	Servers   []ServerState     `json:"servers"`
	Total     Usage             `json:"total"`
	Clients   []Row             `json:"clients"`   // by session
	Addresses []Row             `json:"addresses"` // by address: the sums over the sessions from each address
	Subtrees  []Row             `json:"subtrees"`  // a row includes the subtrees below it; the first row is the Query's path
	Slowed    []ThrottledClient `json:"slowed"`
	// PauseMs is how long to wait between reports so that they cost a server about 1 % of a CPU.
	PauseMs int64 `json:"pause_ms"`
	// Estimated names the Columns whose counts in subtrees may come from samples. Rates always do.
	Estimated []string `json:"estimated,omitempty"`
	OnlyUsers bool     `json:"only_users,omitempty"` // the server has obeyed Query.OnlyUsers
}

// Row is a session, an address or a subtree.
type Row struct {
	Session    string   `json:"session,omitempty"`
	Address    string   `json:"address,omitempty"` // for a session, it includes the port while the client is connected
	Identities []string `json:"identities,omitempty"`
	Server     uint32   `json:"server,omitempty"`
	Path       string   `json:"path,omitempty"`
	Usage
}

// Usage holds the request rates over the last five seconds, and the current counts and memory.
type Usage struct {
	Requests   float64 `json:"requests_per_second"` // without pings
	Writes     float64 `json:"writes_per_second"`
	Bytes      float64 `json:"bytes_per_second"` // of requests, replies and events
	Watches    float64 `json:"watches"`
	Ephemerals float64 `json:"ephemerals"`
	Sessions   float64 `json:"sessions,omitempty"`
	Znodes     float64 `json:"znodes,omitempty"`
	// Stored is the memory in use. For a subtree, it counts the znodes. For a client, it counts the session, the
	// watches, and the znodes that the client has added.
	Stored float64 `json:"stored_bytes"`
}

// Columns are the names of the fields of Usage.
var Columns = [...]string{"requests", "writes", "bytes", "watches", "ephemerals", "sessions", "znodes", "stored"}

// Fields returns the fields in the order of Columns.
func (u *Usage) Fields() [len(Columns)]*float64 {
	return [...]*float64{&u.Requests, &u.Writes, &u.Bytes, &u.Watches, &u.Ephemerals, &u.Sessions, &u.Znodes, &u.Stored}
}

// ThrottledClient is an address or identity whose requests are being throttled.
type ThrottledClient struct {
	Target  string   `json:"target"`
	Rate    float64  `json:"requests_per_second"` // the limit, which each server applies separately
	LeftMs  int64    `json:"left_ms"`
	Servers []uint32 `json:"servers"` // the servers that apply the limit
}
