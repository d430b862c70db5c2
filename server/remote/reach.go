package remote

import (
	"context"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
)

// selfOf returns the answer of a server that has answered the word self.
func selfOf(s *diagnosis.Server) *Self { return &Self{s.Self.ServerStatus, s.Address} }

// judgeAdvertised checks who has answered at the addresses that contact's cluster advertises, and tells the servers that cannot be
// reached from here from those that are down.
func (a Asker) judgeAdvertised(ctx context.Context, contact *Self, servers []diagnosis.Server) {
	var missed []*diagnosis.Server
	for i := range servers {
		s := &servers[i]
		if !s.Advertised {
			continue
		}
		s.Foreign = s.Self != nil && (s.Self.Number != s.Number || !contact.SameCluster(selfOf(s)))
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
		runs := knownToRun(s.Number, leader, servers)
		switch {
		case s.Foreign && (outside || runs):
			markUnreached(s, "from here, its address leads to another server")
		case outside && (runs || leader == nil):
			markUnreached(s, "it cannot be reached from here")
		case runs && s.NoConnection: // clients on this machine probably need that address, so it stays a warning
			s.Role = diagnosis.Unknown
			s.Failure = new(diagnosis.Find(diagnosis.NoAnswer, "its cluster has contact with it, but it cannot be reached from here: "+s.Failure.Evidence))
		}
	}
}

// isOutside reports whether a member answers at the address that the user gave, but not at the one that it advertises. Then a failure at
// the other members' addresses says nothing about them.
func (a Asker) isOutside(ctx context.Context, servers []diagnosis.Server) bool {
	i := slices.IndexFunc(servers, func(s diagnosis.Server) bool { return !s.Advertised && s.Self != nil && s.Member != nil })
	if i < 0 {
		return false
	}
	given := selfOf(&servers[i])
	advertised := given.advertised(given.Number)
	return advertised != "" && advertised != given.Address && a.Member(ctx, given, given.Number) == given
}

// knownToRun reports whether the leader has a server in sync or, if no leader has answered, whether a server follows it.
func knownToRun(number uint32, leader *diagnosis.Server, servers []diagnosis.Server) bool {
	if leader != nil {
		return leader.Follower(number) != nil && leader.Doubt(number) == ""
	}
	return diagnosis.Followed(servers) == number
}

// markUnreached forgets whatever has answered in a member's place.
func markUnreached(s *diagnosis.Server, why string) {
	*s = diagnosis.Server{
		Number:     s.Number,
		Address:    s.Address,
		Member:     s.Member,
		Role:       diagnosis.Unknown,
		Advertised: true,
		Unreached:  why,
	}
}
