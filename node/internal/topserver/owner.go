package topserver

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
)

// findSessionOwner finds the client of a session or of an ephemeral znode.
func (s *Server) findSessionOwner(ctx context.Context, q *peerRequest, others []member) (*top.Answer, error) {
	stale := ""
	if !s.syncWithLeader(ctx, q.Timeout()) {
		stale = fmt.Sprintf("; server %d may be out of date, because no leader answers it", s.ID)
	}
	id, err := top.ParseSession(q.Target)
	if err != nil {
		exists := false
		s.withStateReadLocked(func(st *replica.State) { id, exists = st.Tree.EphemeralOwner(q.Target) })
		switch {
		case !exists:
			return nil, notFound("the znode %q does not exist; 'zabkeeper history --path' shows who removed it%s", q.Target, stale)
		case id == 0:
			return nil, notFound("the znode %q is not ephemeral, so it has no owner; 'zabkeeper history --path' shows who wrote it, "+
				"and if it is a lock, 'zabkeeper lock --list -l PATH' shows who holds it%s", q.Target, stale)
		}
	}
	q.Target = sessionText(id)
	owner := s.describeSession(id)
	if owner != nil && owner.Address != "" { // only the session's own server can know more
		others = slices.DeleteFunc(others, func(m member) bool { return uint32(m.id) != owner.Server })
	}
	parts := s.askAll(ctx, others, q)
	for _, p := range parts {
		if p.Owner != nil && (owner == nil || p.Owner.Connected || owner.Address == "") {
			owner = p.Owner
		}
	}
	if owner == nil {
		return nil, notFound("there is no session %s; 'zabkeeper history --session' shows how it ended%s", q.Target, stale)
	}
	for _, p := range parts {
		if p.ID == owner.Server && p.Problem != "" {
			owner.Problem = fmt.Sprintf("server %d: %s", p.ID, p.Problem)
		}
	}
	if owner.Problem == "" && stale != "" {
		owner.Problem = stale[len("; "):]
	}
	return &top.Answer{Servers: statesOf(parts), Owner: owner}, nil
}

// ownerIdentitiesMax limits the identities of an Owner.
const ownerIdentitiesMax = 20

// describeSession returns what this server knows about a session, or nil.
func (s *Server) describeSession(id uint64) (owner *top.Owner) {
	s.withStateReadLocked(func(st *replica.State) {
		if stored, live := st.Tree.Session(id); live {
			c := st.IdentitiesOf(id).Client()
			owner = &top.Owner{
				Session:    sessionText(id),
				Address:    c.Address,
				Identities: c.Identities,
				Server:     uint32(stored.Owner),
				TimeoutMs:  stored.TimeoutMs,
				Ephemerals: st.Tree.EphemeralsOf(id),
			}
		}
	})
	for _, c := range s.Clients.Connections() {
		if session, remote := c.Session(); session == id && id != 0 {
			if owner == nil { // a local session
				owner = &top.Owner{Session: sessionText(id), TimeoutMs: c.Info().TimeoutMs}
			}
			names := c.Client().Identities
			owner.Address, owner.Identities, owner.Server, owner.Connected = remote, names[:min(len(names), ownerIdentitiesMax)], uint32(s.ID), true
		}
	}
	return owner
}
