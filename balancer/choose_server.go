package balancer

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/balancer/internal/routes"
	"github.com/zabkeeper/zabkeeper/internal/sidecar/steering"
	"github.com/zabkeeper/zabkeeper/wire"
)

// choose returns the server for a new connection, or nil if there is none. It skips the servers in the map 'failed'.
// The connection counts toward the server's load as soon as the server is chosen, so that clients that connect at the
// same time are spread over the servers. The caller holds b.mu.
//
// An operator's command gets a server at random. 'history' connects again to find the one with the oldest log, and would otherwise
// always meet the server that has started last.
func (b *Balancer) choose(request wire.ConnectRequest, failed map[*backend]bool) *backend {
	usable := slices.DeleteFunc(slices.Clone(b.backends), func(s *backend) bool { return !s.healthy || s.draining || failed[s] })
	if slices.ContainsFunc(usable, func(s *backend) bool { return !s.overdue }) {
		usable = slices.DeleteFunc(usable, func(s *backend) bool { return s.overdue })
	}
	// Shuffle the servers. Otherwise all balancers would break a tie in favor of the first server in the list.
	b.random.Shuffle(len(usable), func(i, j int) { usable[i], usable[j] = usable[j], usable[i] })
	servers := make([]routes.Server, len(usable))
	for i, s := range usable {
		servers[i] = routes.Server{ID: s.id, Serving: true}
		if !request.Operator {
			servers[i].Connections = s.load()
		}
	}
	i := b.sessions.Choose(request.SessionID, servers)
	if i < 0 {
		return nil
	}
	usable[i].dialing++
	return usable[i]
}

// chooseForMove is like Balancer.choose, but for a connection that has lost its server.
func (b *Balancer) chooseForMove(lost, home *backend, tried, refused map[*backend]bool) *backend {
	b.mu.Lock()
	defer b.mu.Unlock()
	servers := slices.DeleteFunc(slices.Clone(b.backends), func(s *backend) bool { return tried[s] || refused[s] || !s.takesMoves() })
	candidates := make([]steering.Candidate, len(servers))
	for i, s := range servers {
		candidates[i] = steering.Candidate{
			Lost:        s == lost,
			Doubtful:    !s.healthy || s.misses > 0 || s.overdue,
			Home:        s == home,
			Connections: s.load(),
		}
	}
	i := steering.Choose(candidates, b.random)
	if i < 0 {
		return nil
	}
	servers[i].dialing++
	return servers[i]
}

// takesMoves reports whether a connection may move to this server. That includes a server that had no leader at its
// last probe, because the election may have ended since.
func (s *backend) takesMoves() bool {
	return s.keepsResults && !s.draining && (s.healthy || s.awaitsLeader)
}
