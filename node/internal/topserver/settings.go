package topserver

import (
	"context"
	"crypto/rand"

	"github.com/zabkeeper/zabkeeper/internal/settings/inforce"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// compareSettings carries out OpSettings. The members' hashes end here: the answer has only the result of the comparison.
func (s *Server) compareSettings(ctx context.Context, q *peerRequest, others []member) *top.Answer {
	q.Nonce = rand.Text()
	parts := append(s.askAll(ctx, others, q), s.runTimedLocalReply(func() *top.Answer { return s.hashedSettings(q) }))
	servers := map[uint32][]inforce.Setting{}
	for _, p := range parts {
		if p.Problem == "" {
			servers[p.ID] = p.Sealed
		}
	}
	return &top.Answer{Servers: statesOf(parts), Settings: inforce.Compare(servers)}
}

// hashedSettings is this server's part of OpSettings.
func (s *Server) hashedSettings(q *peerRequest) *top.Answer {
	if s.InForce == nil {
		return &top.Answer{Error: "it runs inside a program, and has no file of settings"}
	}
	return &top.Answer{Sealed: inforce.Seal(s.InForce(), q.Nonce)}
}
