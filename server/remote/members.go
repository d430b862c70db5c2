package remote

import (
	"context"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/wire"
)

// A cluster advertises addresses that are valid where it runs. Through a forwarded port, or outside a container, they may lead
// nowhere, or to another cluster.

// SameCluster reports whether nothing shows that two servers belong to different clusters. A copy has the ID of its original, but
// none of its addresses.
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

// Member finds a member of the cluster of contact, and returns its answer; nil if it cannot be reached from here. given are further
// addresses that the user has named. The advertised address comes first, because a given one may be that of a load balancer.
func (a Asker) Member(ctx context.Context, contact *Self, number uint32, given ...string) *Self {
	if number == 0 { // such as the leader of a server that has none
		return nil
	}
	ask := func(address string) *Self {
		if address == "" || address == contact.Address {
			return nil
		}
		answer, err := a.Self(ctx, address)
		if err != nil || answer.Number != number || !contact.SameCluster(answer) {
			return nil
		}
		return answer
	}
	advertised := contact.advertised(number)
	if answer := ask(advertised); answer != nil {
		return answer
	}
	if number == contact.Number {
		return contact
	}
	for _, address := range given {
		if address == advertised {
			continue
		}
		if answer := ask(address); answer != nil {
			return answer
		}
	}
	return nil
}

// Members calls Member concurrently for each of these members, and returns the answers that it gets.
func (a Asker) Members(ctx context.Context, contact *Self, members []wire.EnsembleServer, given ...string) []*Self {
	answers := make([]*Self, len(members))
	var all sync.WaitGroup
	for i := range members {
		all.Go(func() { answers[i] = a.Member(ctx, contact, members[i].Number, given...) })
	}
	all.Wait()
	return slices.DeleteFunc(answers, func(s *Self) bool { return s == nil })
}

// advertised returns a member's address for clients, or "" if none is worth trying.
func (s *Self) advertised(number uint32) string {
	members := s.Ensemble()
	for _, m := range members {
		// Every container has this line by default, so not even the addresses would tell a copy from its original.
		isDefault := len(members) == 1 && m.Host == "localhost" && m.Number == s.Number
		if m.Number == number && !isDefault {
			return m.ClientAddress()
		}
	}
	return ""
}
