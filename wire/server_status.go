package wire

import "strings"

// ServerStatus is a server's reply to the four-letter word "self", as JSON.
type ServerStatus struct {
	Number    uint32           `json:"number"`
	Row       string           `json:"row,omitempty"` // server.N=… as in /zookeeper/config
	Mode      string           `json:"mode"`          // leader, follower, observer, looking, standalone, read-only
	Phase     string           `json:"phase,omitempty"`
	Leader    uint32           `json:"leader,omitempty"`
	Epoch     uint32           `json:"epoch"`
	Zxid      string           `json:"zxid"`
	Cluster   string           `json:"cluster,omitempty"`
	Member    bool             `json:"member"`
	Voter     bool             `json:"voter"`
	Serving   bool             `json:"serving"`
	Why       string           `json:"why,omitempty"`     // reason for the last election decision or role change
	Refusal   string           `json:"refusal,omitempty"` // a code for why the cluster gives this server no data
	Version   string           `json:"version"`
	Config    string           `json:"config,omitempty"` // version of the configuration, in hexadecimal
	Members   []string         `json:"members,omitempty"`
	Followers []FollowerStatus `json:"followers,omitempty"` // only on a leader

	Trouble    string      `json:"trouble,omitempty"`     // such as a stuck disk
	Warning    string      `json:"warning,omitempty"`     // what needs an operator although the server works, such as nearly full memory
	WritesWait bool        `json:"writes_wait,omitempty"` // it leads, but has committed nothing for a while
	LagMs      int64       `json:"lag_ms,omitempty"`      // how long a follower takes to apply what is committed
	Clients    ClientRules `json:"clients,omitzero"`
	Margin     *Margin     `json:"margin,omitempty"` // only on a leader that serves

	TreeBytesMax int64 `json:"tree_bytes_max,omitempty"` // 0 means no limit
	KeepsResults bool  `json:"keeps_results,omitempty"`  // it can continue the connections of other servers

	// Elsewhere lists the members according to the server's node table. It is set only if that table has none of the
	// addresses in Members. That happens if a server runs on a copy of another server's disk: the
	// addresses in Members then lead to the original cluster.
	Elsewhere []string `json:"elsewhere,omitempty"`

	// Weights and Groups give the members' weights and groups by server number. Weights lists only weights
	// above 1.
	Weights map[uint32]uint16 `json:"weights,omitempty"`
	Groups  map[uint32]uint16 `json:"groups,omitempty"`

	// Format is the data format that an operator has turned on; 0 means that none was turned on.
	Format int `json:"format,omitempty"`

	// Omits is set if the server plays its role in the cluster, but serves no clients, because its settings omit required logins
	// or access rules. Why then says what to write.
	Omits bool `json:"omits_protection,omitempty"`

	// HasZero is set if the server's node table has a server 0, which is NumberOfZero in this reply.
	HasZero bool `json:"has_zero,omitempty"`
}

// ClientRules are what a server demands of its clients.
type ClientRules struct {
	TLS         bool     `json:"tls,omitempty"`
	Certificate bool     `json:"certificate,omitempty"`
	Logins      []string `json:"logins,omitempty"` // a client must log in with one of these schemes; empty if it need not
	Access      string   `json:"access,omitempty"` // the fingerprint of its access rules; "" for none
}

// FollowerStatus is what a leader knows about a follower.
type FollowerStatus struct {
	Number   uint32 `json:"number"`
	Member   bool   `json:"member"`
	Voter    bool   `json:"voter"`
	UpToDate bool   `json:"up_to_date"`
	Zxid     string `json:"zxid"`
	InFlight int    `json:"in_flight_bytes"`
	Row      string `json:"row,omitempty"` // its server line, if it follows without being a member

	LagMs       int64   `json:"lag_ms"`                  // how long it takes to acknowledge a record
	RoundTripMs float64 `json:"round_trip_ms,omitempty"` // 0 if unknown
}

// Ensemble returns the members with their addresses; nil if there are none, or if their lines come from a
// later version.
func (s *ServerStatus) Ensemble() []EnsembleServer {
	servers, err := ParseEnsemble(strings.Join(s.Members, "\n"))
	if err != nil {
		return nil
	}
	return servers
}
