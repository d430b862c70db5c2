package diagnosis

import (
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/security/sasl/realms"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Observation is a problem that a server reports about itself, with the evidence. It contains no advice. The program
// that shows it takes the advice from its own Catalogue, so that a server cannot put a link on an operator's web page.
type Observation struct {
	Code     Code   `json:"code"`
	Evidence string `json:"evidence"`
}

// Self is a server's reply to the four-letter commands "self" and "roll". These commands need no login, so the reply
// must not name any client, or any znode that the caller could not list.
type Self struct {
	wire.ServerStatus
	Observations []Observation `json:"observations,omitempty"`
	// Figures is nil if the server makes no observations, because it stands in for a ZooKeeper.
	Figures *Figures `json:"figures,omitempty"`
	// Limits are zero if the server does not report them.
	Limits Limits `json:"limits,omitzero"`
	// Settings has the rules and limits on which all servers should agree, by key.
	Settings map[string]string `json:"settings,omitempty"`
	// Untested is set in a reply to "roll" if no write occurred during the check, so that the voters' disks were not
	// tested.
	Untested bool `json:"untested,omitempty"`
	// TimeMs is the server's wall clock, in milliseconds since 1970; 0 if it is unknown.
	TimeMs int64 `json:"time_ms,omitempty"`
	// Realms is how the server treats Kerberos principals; nil if it has no rules for them.
	Realms *realms.Mode `json:"realms,omitempty"`
	// NextFormat is nil unless the server is the leader and supports a later data format than the cluster uses.
	NextFormat *NextFormat `json:"next_format,omitempty"`
	// Srvr is the same server's reply to srvr, or "". It is included because, behind a load balancer, a
	// second connection may reach another server.
	Srvr string `json:"srvr,omitempty"`
	// Files is set only in a reply to "roll". A server may leave it out.
	Files Files `json:"files,omitempty"`
	// HidesAddresses is set if ZooKeeper's clients see no addresses in /zookeeper/config.
	HidesAddresses bool `json:"hides_addresses,omitempty"`
	// Reload is nil if the server does not report it.
	Reload *Reload `json:"reload,omitempty"`
	// Unreached says, for each server to which this one has lately failed to connect, at which port and in which step.
	// It is empty without a leader, because these failures are then among the Observations.
	Unreached map[uint32]string `json:"unreached,omitempty"`
	// RefusingQuotas counts the hard quotas that have refused writes of this server's clients within QuotaWindow. It is not
	// among the Observations, because a command may take a code that it does not know for a warning.
	RefusingQuotas int `json:"refusing_quotas,omitempty"`
	// RefusesOldJob is set if a command of 0.18.0 has tried to join as a follower within RefusedJobWindow. For the same reason, it is
	// not among the Observations.
	RefusesOldJob bool `json:"refuses_old_job,omitempty"`
}

// NextFormat is a data format that an operator can turn on, once nothing prevents that.
type NextFormat struct {
	Number    int      `json:"number"`
	Obstacles []string `json:"obstacles,omitempty"`
}

// Figures describe a server's size and load. Counters begin at its start, and the four-letter command srst resets them.
type Figures struct {
	UptimeMs  int64    `json:"uptime_ms"`
	Sessions  int64    `json:"sessions"`
	Watches   int64    `json:"watches"`
	DataBytes int64    `json:"data_bytes"`
	Reads     int64    `json:"reads"`
	Writes    int64    `json:"writes"`
	ReadMs    float64  `json:"read_ms"` // the time of all reads together
	WriteMs   float64  `json:"write_ms"`
	Memory    []Memory `json:"memory"`
	// These are the mean times of the latest writes of this server's clients, and of the latest syncs of its disk. They are
	// 0 if there were none in the last minutes, or if the server does not report them.
	RecentWriteMs float64 `json:"recent_write_ms,omitempty"`
	RecentSyncMs  float64 `json:"recent_sync_ms,omitempty"`
	// Clients counts the connections that have a session, which probes do not; nil if the server does not report it.
	Clients *int `json:"clients,omitempty"`
}

// Memory is the memory of the tree, the watches or the sessions.
type Memory struct {
	Part  string `json:"part"`
	Bytes int64  `json:"bytes"`
	Max   int64  `json:"max"` // 0 means no limit
}

// The roles shown for servers that do not report a role themselves.
const (
	NotServing role.Role = "not serving"
	Down       role.Role = "down"    // it does not answer
	Unknown    role.Role = "unknown" // it cannot be asked from here, and may be healthy
)

// Server holds a server's replies, or the reason why it did not reply. The server may be a ZooKeeper.
type Server struct {
	ID      uint32 // 0 if unknown
	IsZero  bool   // the caller's node table gives it the number 0
	Address string
	Role    role.Role
	Member  *wire.EnsembleServer // nil if no server lists it as a member

	// From the reply to srvr:
	Version     string
	Zxid        string // "" if it has none
	Connections int
	Znodes      int
	Received    int64  // packets from clients
	Waits       string // what it waits for, although it may serve clients
	Problem     string // its warning, or why it does not serve clients

	Self       *Self    // nil if it has not answered the command "self"
	OutOfReach bool     // its address is only valid on its own machine, so it was not asked
	Failure    *Finding // why it did not reply

	NoConnection bool   // it has not answered because connecting has failed
	Advertised   bool   // its address comes from its cluster, and not from the user
	Foreign      bool   // a different server replied at this address; the replies are from that server
	Unreached    string // why the address is unusable from here, although the server may be healthy

	// QuotaPaths names the latest of Self.RefusingQuotas. Only an operator can ask for them.
	QuotaPaths []string

	// OtherLogins names the settings with users and passwords in which the server differs from most others. Only an operator
	// can ask for that.
	OtherLogins []OtherValue

	Clock *Clock // nil if it did not report its time
	// Guests are the servers that follow this leader without being members. It is only set if they were queried.
	Guests []Server
}

// Answered reports whether the server could be asked.
func (s *Server) Answered() bool { return s.Role != Down && s.Role != Unknown }

// Reload returns what the server's last reload has left undone, or nil if that is unknown.
func (s *Server) Reload() *Reload {
	if s.Self == nil || s.Foreign {
		return nil
	}
	return s.Self.Reload
}

// Release returns the version of the server's program: zabkeeper's bare number, or "ZooKeeper 3.8.4".
func (s *Server) Release() string {
	version, _, _ := strings.Cut(s.Version, ", built on ")
	if _, own, is := strings.Cut(version, "-zabkeeper-"); is {
		return own
	}
	version, _, _ = strings.Cut(version, "-") // the commit follows the hyphen
	if version == "" {
		return ""
	}
	return "ZooKeeper " + version
}

// IsZooKeeper reports whether the server has said that it is a ZooKeeper.
func (s *Server) IsZooKeeper() bool { return strings.HasPrefix(s.Release(), "ZooKeeper ") }

// Epoch returns the epoch of the server's last transaction.
func (s *Server) Epoch() int64 { return int64(s.zxid() >> 32) }

// Counter returns the number of the server's last transaction within its epoch.
func (s *Server) Counter() int64 { return int64(uint32(s.zxid())) }

func (s *Server) zxid() uint64 {
	z, _ := strconv.ParseUint(s.Zxid, 0, 64) // 0 if there is none
	return z
}

// Omits reports whether the server is up to date, but serves no clients because of its settings. It may lead all the same.
func (s *Server) Omits() bool { return s.Role == NotServing && s.Self != nil && s.Self.Omits }

func (s *Server) leads() bool { return s.Role.Leads() || s.Omits() && role.Role(s.Self.Mode).Leads() }

// Leader returns the server that leads, or nil. For a moment two may claim to; then the one with the newer epoch is right.
func Leader(servers []Server) (leader *Server) {
	for i := range servers {
		s := &servers[i]
		if !s.leads() || s.Foreign {
			continue
		}
		if leader == nil || s.Epoch() > leader.Epoch() {
			leader = s
		}
	}
	return leader
}

// Followed returns the number of the leader that one of the servers follows, or 0.
func Followed(servers []Server) uint32 {
	for i := range servers {
		if s := &servers[i]; s.Role.Follows() && s.Self != nil && !s.Foreign {
			return s.Self.Leader
		}
	}
	return 0
}

// UnreachedLeader returns the server that its followers name as their leader, although it has not answered, or nil. If
// its port refuses connections, it has most likely just ended, and the followers have yet to notice.
func UnreachedLeader(servers []Server) *Server {
	followed := Followed(servers)
	if followed == 0 || Leader(servers) != nil {
		return nil
	}
	for i := range servers {
		s := &servers[i]
		mayRun := s.Role == Unknown || s.Role == Down && s.Failure != nil && s.Failure.Code != ServerDown
		if s.ID == followed && mayRun {
			return s
		}
	}
	return nil
}

// Figures returns the server's figures. They are zero if it has not reported any.
func (s *Server) Figures() Figures {
	if s.Self == nil || s.Self.Figures == nil || s.Foreign {
		return Figures{}
	}
	return *s.Self.Figures
}

// Tree returns the size of the server's tree, and the lower of the limits that its memory and the disks set. The size is
// 0 if it is unknown.
func (s *Server) Tree() Memory {
	for _, m := range s.Figures().Memory {
		if m.Part != "tree" {
			continue
		}
		if disks := s.Self.Limits.Disk.TreeBytesMax; disks > 0 && (m.Max == 0 || disks < m.Max) {
			m.Max = disks
		}
		return m
	}
	return Memory{}
}

// Follower returns what a leader knows about one of its followers, or nil. s may be nil.
func (s *Server) Follower(number uint32) *wire.FollowerStatus {
	if s == nil || s.Self == nil {
		return nil
	}
	for i := range s.Self.Followers {
		if f := &s.Self.Followers[i]; f.Number == number {
			return f
		}
	}
	return nil
}

// Margin returns a leader's report on fault tolerance: which servers can stop without losing the quorum. It returns nil
// if there is no report. s may be nil.
func (s *Server) Margin() *wire.Margin {
	if s == nil || s.Self == nil {
		return nil
	}
	return s.Self.Margin
}

// Doubt returns why a leader does not count another server as healthy, such as "is catching up", or "". s may be nil.
func (s *Server) Doubt(number uint32) string {
	if v := s.Margin().Of(number); v != nil && v.Doubt != "" {
		return v.Doubt
	}
	if f := s.Follower(number); f != nil && !f.UpToDate {
		return "is not in sync"
	}
	return ""
}
