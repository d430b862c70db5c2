package topserver

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// endBatchSize limits the number of sessions that are being ended at the same time.
const endBatchSize = 1000

// endSessionsInCluster carries out OpEnd. First it ends the matching sessions that this server knows. Then, unless the target is a
// single session that needs no further search, it asks the other servers to do the same, because only a client's own
// server knows all its identities, and whether it has a local session.
func (s *Server) endSessionsInCluster(ctx context.Context, q *peerRequest, others []member) (*top.Answer, error) {
	target, _ := top.ParseTarget(q.Target) // Request.Check has validated it
	own := s.runTimedLocalReply(func() *top.Answer {
		return s.endOwnSessions(ctx, q, func(zxid.ServerID) bool { return true }, top.EndTimeouts*q.Timeout())
	})
	if own.Problem != "" || target.Session != 0 && own.Count > 0 {
		return sumReplyCounts([]serverReply{own}), nil
	}
	if target.Session != 0 && !tree.IsLocalSession(target.Session) {
		others = nil
	}
	answer := sumReplyCounts(append(s.askAll(ctx, others, q), own))
	if answer.Count == 0 && answer.AllServersSucceeded() {
		return nil, notFound("no session matches %q; 'zabkeeper top' lists the clients", target)
	}
	return answer, nil
}

// endOwnSessions ends the matching sessions that are connected to this server, or that belong to a server that the function
// 'covers' selects. The result counts the sessions whose end this server has applied.
func (s *Server) endOwnSessions(ctx context.Context, q *peerRequest, covers func(zxid.ServerID) bool, limit time.Duration) *top.Answer {
	target, _ := top.ParseTarget(q.Target) // Request.Check has validated it
	deadline, answer := time.Now().Add(limit), &top.Answer{}
	if !s.syncWithLeader(ctx, min(limit, q.Timeout())) {
		return &top.Answer{Error: "no leader answers it, so it has ended no session"}
	}
	answer.Count = s.Clients.EndLocalSessions(target.Matches)
	var sessions []uint64
	s.eachSession(covers, func(st *replica.State, sess *session) {
		if _, global := st.Tree.Session(sess.id); global && target.Matches(sess.id, sess.client) && !st.Tree.FromOriginal(sess.id) {
			sessions = append(sessions, sess.id)
		}
	})
	total := answer.Count + len(sessions)
	for batch := range slices.Chunk(sessions, endBatchSize) {
		left := s.closeSessions(ctx, batch, identitiesOf(q.Operator), deadline)
		answer.Count += len(batch) - left
		if left > 0 {
			answer.Error = fmt.Sprintf("the leader has not confirmed the end of %d of %d sessions in time; repeat the command", total-answer.Count, total)
			break
		}
	}
	if total > 0 {
		s.loggerForRequest(q).Warn().Int("sessions", answer.Count).Msg("an operator ended sessions")
	}
	return answer
}

// resendAfter is how long the server waits before it submits the closing of sessions again, because a change of leader
// may have lost the first attempt.
const resendAfter = time.Second

// closeSessions closes sessions, and returns how many are still open at the deadline. It modifies the slice.
func (s *Server) closeSessions(ctx context.Context, sessions []uint64, operator tree.Identities, deadline time.Time) int {
	for len(sessions) > 0 && ctx.Err() == nil && time.Now().Before(deadline) {
		var framed []byte
		for _, id := range sessions {
			framed = tree.AppendFramed(framed, &tree.Transaction{
				Op:         tree.OpCloseSession,
				Origin:     s.ID,
				Session:    id,
				Identities: operator,
			})
		}
		s.Engine.RunInLoop(func(r *replica.Replica) { tree.EachFramed(framed, r.Submit) })
		pollUntil(ctx, min(resendAfter, time.Until(deadline)), func() bool {
			s.withStateReadLocked(func(st *replica.State) {
				sessions = slices.DeleteFunc(sessions, func(id uint64) bool { _, live := st.Tree.Session(id); return !live })
			})
			return len(sessions) == 0
		})
	}
	return len(sessions)
}

// identitiesOf returns the identities under which 'zabkeeper history' shows the client c.
func identitiesOf(c tree.Client) tree.Identities {
	list := []tree.Identity{{Scheme: "ip", ID: c.Address}}
	for _, name := range firstIdentities(c.Identities) {
		scheme, user, _ := strings.Cut(name, ":")
		list = append(list, tree.Identity{Scheme: scheme, ID: user})
	}
	return tree.NewIdentities(list)
}
