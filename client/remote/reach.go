package remote

import (
	"context"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// selfOf returns a server's reply to the four-letter word 'self'. The field s.Self must not be nil.
func selfOf(s *diagnosis.Server) *Self { return &Self{s.Self.ServerStatus, s.Address} }

// judgeAdvertised checks which server has answered at each address that the contacted server's cluster advertises. It
// also distinguishes the servers that merely cannot be reached from here from the servers that are down.
func (a Asker) judgeAdvertised(ctx context.Context, contact *Self, servers []diagnosis.Server) {
	var missed []*diagnosis.Server
	for i := range servers {
		s := &servers[i]
		if !s.Advertised {
			continue
		}
		s.Foreign = s.Self != nil && (s.Self.Number != s.ID || !contact.SameCluster(selfOf(s)))
		if s.Foreign || s.Role == diagnosis.Down {
			missed = append(missed, s)
		}
	}
	if len(missed) == 0 {
		return
	}
	outside := a.isOutside(ctx, servers)
	leader := diagnosis.Leader(servers)
	for _, s := range missed {
		runs := knownToRun(s.ID, leader, servers)
		switch {
		case s.Foreign && (outside || runs):
			markUnreached(s, "from here, its address leads to another server")
		case outside && (runs || leader == nil):
			markUnreached(s, "it cannot be reached from here")
		// The server runs, but this machine cannot connect to it. Clients on this machine probably need that address,
		// so the failure stays a warning.
		case runs && s.NoConnection:
			s.Role = diagnosis.Unknown
			s.Failure = new(diagnosis.Find(diagnosis.NoAnswer, "its cluster has contact with it, but it cannot be reached from here: "+s.Failure.Evidence))
		}
	}
}

// isOutside reports whether this program runs outside the cluster's network: a member answers at the address that the
// user gave, but not at the address that it advertises. A failure at another member's advertised address then says
// nothing about that member.
func (a Asker) isOutside(ctx context.Context, servers []diagnosis.Server) bool {
	i := slices.IndexFunc(servers, func(s diagnosis.Server) bool { return !s.Advertised && s.Self != nil && s.Member != nil })
	if i < 0 {
		return false
	}
	given := selfOf(&servers[i])
	advertised := given.advertised(given.Number, a.TLS)
	return advertised != "" && advertised != given.Address && a.Member(ctx, given, given.Number) == given
}

// knownToRun reports whether other servers confirm that the server with this number is running. Either the leader
// reports it as in sync, or no leader has answered and another server follows it.
func knownToRun(number uint32, leader *diagnosis.Server, servers []diagnosis.Server) bool {
	if leader != nil {
		return leader.Follower(number) != nil && leader.Doubt(number) == ""
	}
	return diagnosis.Followed(servers) == number
}

// markUnreached marks a member as unreachable, and discards any reply that another server gave at its address.
func markUnreached(s *diagnosis.Server, why string) {
	*s = diagnosis.Server{
		ID:         s.ID,
		Address:    s.Address,
		Member:     s.Member,
		Role:       diagnosis.Unknown,
		Advertised: true,
		Unreached:  why,
	}
}
