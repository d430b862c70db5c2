package remote

import (
	"context"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A cluster advertises addresses that are valid where it runs. Through a forwarded port, or outside a container, they may lead
// nowhere, or to another cluster.

// SameCluster reports whether two servers may belong to the same cluster; in doubt it returns true. It also compares
// the members' addresses, because a cluster that runs on a copy of another's data has the same cluster ID, but none of
// the same addresses.
func (s *Self) SameCluster(other *Self) bool {
	if s.Cluster == "" || other.Cluster == "" {
		return true
	}
	if s.Cluster != other.Cluster {
		return false
	}
	ours, theirs := s.Ensemble(), other.Ensemble()
	if len(ours) == 0 || len(theirs) == 0 {
		return true
	}
	return slices.ContainsFunc(ours, func(a wire.EnsembleServer) bool {
		return slices.ContainsFunc(theirs, func(b wire.EnsembleServer) bool { return a.ElectionAddress() == b.ElectionAddress() })
	})
}

// Member finds the member with the given number in the contacted server's cluster, and returns its status, or nil if it
// cannot be reached from here. The last arguments are further addresses that the user has named. Member tries the
// advertised address first, because a named address may belong to a load balancer.
func (a Asker) Member(ctx context.Context, contact *Self, number uint32, given ...string) *Self {
	if number == 0 { // such as the leader of a server that has none
		return nil
	}
	ask := func(address string) *Self {
		if address == "" || address == contact.Address {
			return nil
		}
		reply, err := a.Self(ctx, address)
		if err != nil || reply.Number != number || !contact.SameCluster(reply) {
			return nil
		}
		return reply
	}
	advertised := contact.advertised(number, a.TLS)
	if reply := ask(advertised); reply != nil {
		return reply
	}
	if number == contact.Number {
		return contact
	}
	for _, address := range given {
		if address == advertised {
			continue
		}
		if reply := ask(address); reply != nil {
			return reply
		}
	}
	return nil
}

// Members calls Member concurrently for each of these members, and returns the replies that it gets.
func (a Asker) Members(ctx context.Context, contact *Self, members []wire.EnsembleServer, given ...string) []*Self {
	replies := make([]*Self, len(members))
	var all sync.WaitGroup
	for i := range members {
		all.Go(func() { replies[i] = a.Member(ctx, contact, members[i].Number, given...) })
	}
	all.Wait()
	return slices.DeleteFunc(replies, func(s *Self) bool { return s == nil })
}

// addressOf returns where this Asker finds a member, or "" if the member's line has no port for clients.
func (a Asker) addressOf(m *wire.EnsembleServer) string { return memberlist.Address(m, a.TLS) }

// advertised returns a member's address for clients, or "" if none is worth trying.
func (s *Self) advertised(number uint32, tls bool) string {
	members := s.Ensemble()
	for _, m := range members {
		// Skip a lone server's line with localhost. Every container has that line by default, so SameCluster could not
		// tell a server on copied data from the original.
		isDefault := len(members) == 1 && m.Host == "localhost" && m.Number == s.Number
		if m.Number == number && !isDefault {
			return memberlist.Address(&m, tls)
		}
	}
	return ""
}
