// Package role names the roles that a server reports to operators.
//
// A Role's text is part of the protocol: it is the mode in the replies to srvr, mntr and self, for zabkeeper and for
// ZooKeeper. Released structs carry it as a string, so convert such a field with Role(s). For an unknown text, Leads
// and Follows are both false.
package role

// Role is what a server does in its cluster.
type Role string

// The roles.
const (
	Looking    Role = "looking" // has no leader
	Leader     Role = "leader"
	Standalone Role = "standalone" // leads a cluster that has no other member
	Follower   Role = "follower"
	Observer   Role = "observer"  // follows without a vote
	ReadOnly   Role = "read-only" // has no leader, and serves read-only clients
)

// Leads reports whether the server orders the writes of its cluster.
func (r Role) Leads() bool { return r == Leader || r == Standalone }

// Follows reports whether the server has another server as its leader.
func (r Role) Follows() bool { return r == Follower || r == Observer }
