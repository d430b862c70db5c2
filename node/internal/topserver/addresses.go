package topserver

import (
	"context"
	"maps"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// collectSessionAddresses carries out OpAddresses. A connection's address has the port, so it replaces the one that the session has stored.
func (s *Server) collectSessionAddresses(ctx context.Context, q *peerRequest, others []member) *top.Answer {
	s.syncWithLeader(ctx, q.Timeout()) // if that fails, only the newest sessions without a connection are missing
	found := map[uint64]string{}
	s.withStateReadLocked(func(st *replica.State) {
		for _, id := range q.Sessions {
			if _, live := st.Tree.Session(id); live {
				found[id] = st.IdentitiesOf(id).Client().Address
			}
		}
	})
	parts := append(s.askAll(ctx, others, q), s.runTimedLocalReply(func() *top.Answer { return s.connectedAddresses(q) }))
	for _, p := range parts {
		maps.Copy(found, p.Addresses)
	}
	return &top.Answer{Servers: statesOf(parts), Addresses: found}
}

// connectedAddresses is this server's part of OpAddresses.
func (s *Server) connectedAddresses(q *peerRequest) *top.Answer {
	wanted, found := map[uint64]bool{}, map[uint64]string{}
	for _, id := range q.Sessions {
		wanted[id] = true
	}
	for _, c := range s.Clients.Connections() {
		if id, remote := c.Session(); id != 0 && wanted[id] {
			found[id] = remote
		}
	}
	return &top.Answer{Addresses: found}
}
