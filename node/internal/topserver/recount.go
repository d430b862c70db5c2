package topserver

import (
	"cmp"
	"context"
	"hash/fnv"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A server with many rows sends only its top ones, so the sum of a row can lack that server's share. Once the rows of a
// report are chosen, such servers count exactly those again (design note "One server reports on all clients").

// recountRowsMax limits the rows of each table in a recount, so that it fits into a message between servers.
const recountRowsMax = 100

// hashRowKey returns a short name for the key of a row.
func hashRowKey(key string) uint64 {
	h := fnv.New64a()
	_, _ = h.Write([]byte(key)) // never fails
	return h.Sum64()
}

// rowSet holds the results of hashRowKey. If it is empty, it stands for all rows.
type rowSet map[uint64]bool

func newRowSet(ids []uint64) rowSet {
	set := rowSet{}
	for _, id := range ids {
		set[id] = true
	}
	return set
}

func (set rowSet) isEmptyOrContains(key string) bool { return len(set) == 0 || set[hashRowKey(key)] }

// recountAnswer returns the answer to a recount of these rows. If m is nil, the Answer holds an error.
func (m *measurement) recountAnswer(ids []uint64) *top.Answer {
	if m == nil {
		return busyAnswer()
	}
	counts := make([][len(top.Columns)]float64, len(ids))
	for _, r := range slices.Concat(m.sessions.rows(), m.addresses.rows(), m.subtrees.rows()) {
		if at := slices.Index(ids, hashRowKey(keyOf(&r))); at >= 0 {
			roundUsage(&r.Usage)
			for i, value := range r.Fields() {
				counts[at][i] = *value
			}
		}
	}
	return &top.Answer{Recounted: counts}
}

// recountPartialReplies replaces the rows of each partial reply by that server's figures for the candidates, which q.Recount
// names. A server that fails keeps its rows, and gets a Problem.
func (s *Server) recountPartialReplies(ctx context.Context, q *peerRequest, candidates *top.Report, parts []serverReply, others []member,
	covers func(zxid.ServerID) bool,
) {
	partOf := func(number uint32) *serverReply {
		return &parts[slices.IndexFunc(parts, func(p serverReply) bool { return p.ID == number })]
	}
	isWhole := func(m member) bool { return !partOf(uint32(m.id)).isPartial() }
	replies := s.askAll(ctx, slices.DeleteFunc(slices.Clone(others), isWhole), q)
	if !isWhole(member{id: s.ID}) {
		replies = append(replies, s.runTimedLocalReply(func() *top.Answer { return s.measureWithTimeout(ctx, q, covers).recountAnswer(q.Recount) }))
	}
	for _, reply := range replies {
		p := partOf(reply.ID)
		p.TookMs += reply.TookMs
		p.Report.PauseMs *= 2
		if len(reply.Recounted) != len(q.Recount) {
			p.Problem = "it has sent only its top rows: " + cmp.Or(reply.Problem, errMalformed.Error())
			continue
		}
		p.Report.Clients, reply.Recounted = withCounts(candidates.Clients, reply.Recounted)
		p.Report.Addresses, reply.Recounted = withCounts(candidates.Addresses, reply.Recounted)
		p.Report.Subtrees, _ = withCounts(candidates.Subtrees, reply.Recounted)
	}
}

func (p *serverReply) isPartial() bool { return p.Report != nil && p.Partial }

// withCounts returns copies of the rows with the first counts as their figures, and the remaining counts.
func withCounts(rows []top.Row, counts [][len(top.Columns)]float64) ([]top.Row, [][len(top.Columns)]float64) {
	rows = slices.Clone(rows)
	for at := range rows {
		for i, field := range rows[at].Fields() {
			*field = counts[at][i]
		}
	}
	return rows, counts[len(rows):]
}
