package election

import "github.com/zabkeeper/zabkeeper/zab/zxid"

// Kind says what a message on server_port means.
type Kind uint8

// The message kinds. Election, HigherID, LowerID and Coordinator belong to the bully algorithm. The
// others avoid needless elections.
const (
	Heartbeat   Kind = 1 // state of the sender, sent periodically
	Election    Kind = 2 // the sender stands for election
	HigherID    Kind = 3 // veto: the sender ranks higher and can reach a quorum
	LowerID     Kind = 4 // support
	LeaderIs    Kind = 5 // the sender has a live leader
	Coordinator Kind = 6 // the sender won and leads from now on
	Withdraw    Kind = 7 // the sender gave up a candidacy or leadership
)

// String returns the message's name in logs and documentation.
func (k Kind) String() string {
	names := [...]string{
		0:           "unknown",
		Heartbeat:   "heartbeat",
		Election:    "election",
		HigherID:    "higher_id",
		LowerID:     "lower_id",
		LeaderIs:    "leader_is",
		Coordinator: "coordinator",
		Withdraw:    "withdraw",
	}
	if int(k) < len(names) {
		return names[k]
	}
	return names[0]
}

// Rank orders servers: the last durable record's zxid, then the server number.
type Rank struct {
	Last   zxid.Zxid
	Server zxid.ServerID
}

// Above reports whether r is the higher rank.
func (r Rank) Above(o Rank) bool {
	if r.Last != o.Last {
		return r.Last > o.Last
	}
	return r.Server > o.Server
}

// Role is a server's role as it tells the others.
type Role uint8

// The roles.
const (
	Looking Role = iota
	Following
	Leading
	Observing
)

// String returns the role's name in logs and status output.
func (r Role) String() string {
	names := [...]string{"looking", "following", "leading", "observing"}
	if int(r) < len(names) {
		return names[r]
	}
	return "unknown"
}

// Message is one message between two servers. Fields that a kind does not use are zero and are not sent. The comment on
// each field begins with the kinds that use it.
type Message struct {
	Kind Kind
	From zxid.ServerID
	// Last is the zxid of the sender's last durable record. Together with From it is the sender's
	// rank. Every message has it.
	Last  zxid.Zxid
	Round uint64 // Election and its replies: the candidate's round

	Role        Role
	Leader      zxid.ServerID // Heartbeat, LeaderIs: the sender's leader, 0 for none
	LeaderEpoch zxid.Epoch
	Established bool            // Heartbeat, LeaderIs: Leader has a quorum's promises
	Live        bool            // Heartbeat: the sender has contact with Leader
	Eligible    bool            // Heartbeat: the sender may campaign, and has disk space for its log
	Connected   bool            // Heartbeat: the sender hears a quorum
	Blank       bool            // Heartbeat: the sender's log is empty and it belongs to no cluster
	Closed      bool            // Heartbeat: the sender's settings forbid it to serve clients; the election ignores this
	Heard       []zxid.ServerID // Heartbeat: the servers whose heartbeats the sender receives
	Priority    uint8           // Heartbeat: the caller transfers leadership to the voter with the highest one

	// Heartbeat: timestamps in nanoseconds, with which the caller measures round trips. The election ignores them.
	Sent, Echo int64
	// Heartbeat: how many nanoseconds the sender needs to sync its log; 0 if it does not say. The election ignores this, too.
	SyncTime int64
	// Heartbeat: the size of the largest tree that the sender's disk can carry, in bytes; 0 if it sets no limit.
	TreeRoom int64
}

// Rank returns the sender's rank.
func (m *Message) Rank() Rank { return Rank{m.Last, m.From} }
