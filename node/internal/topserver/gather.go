package topserver

import (
	"context"
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// buildReport builds the Report for the whole cluster. It asks the other members first, because this server must count the
// sessions of the members that do not reply.
func (s *Server) buildReport(ctx context.Context, q *peerRequest, others []member) (*top.Answer, error) {
	q.Query = q.Query.WithDefaults()
	if _, err := runExclusiveWithTimeout(ctx, q.Timeout(), s.measuring, func() bool { q.Also = s.largestSubtrees(q.Query); return true }); err != nil {
		return nil, s.busyError(err)
	}
	parts := s.askAll(ctx, others, q)
	replied := map[zxid.ServerID]bool{}
	for _, p := range parts {
		replied[zxid.ServerID(p.ID)] = p.Report != nil
	}
	covers := func(id zxid.ServerID) bool { return !replied[id] }
	own := s.runTimedLocalReply(func() *top.Answer {
		return s.measureWithTimeout(ctx, q, covers).reportAnswer(s, q.Query.Limit*overfetch)
	})
	parts = append(parts, own)
	candidates := s.mergeReplies(q, parts, own.Problem == "", min(q.Query.Limit*overfetch, recountRowsMax))
	for _, row := range slices.Concat(candidates.Clients, candidates.Addresses, candidates.Subtrees) {
		q.Recount = append(q.Recount, hashRowKey(keyOf(&row)))
	}
	s.recountPartialReplies(ctx, q, candidates, parts, others, covers)
	r := s.mergeReplies(q, parts, parts[len(parts)-1].Problem == "", q.Query.Limit)
	for i, p := range parts {
		if p.Report != nil {
			r.PauseMs = max(r.PauseMs, p.Report.PauseMs)
			addThrottledClients(r, p.Report.Slowed)
			roundUsage(&p.Report.Total)
			parts[i].Usage = &p.Report.Total
		}
	}
	r.Servers = statesOf(parts)
	r.Estimated = estimatedColumns(&r.Total, parts)
	return &top.Answer{Servers: r.Servers, Report: r}, nil
}

// mergeReplies returns the sums over all servers, with at most this many rows in each table, not counting the query's path.
// After a recount, it leaves out the other rows. A server that is too busy to count its clients must not read the sizes.
func (s *Server) mergeReplies(q *peerRequest, parts []serverReply, withSizes bool, limit int) *top.Report {
	r := &top.Report{Slowed: []top.ThrottledClient{}}
	sessions, addresses, subtrees := table{}, table{}, table{}
	for _, p := range parts {
		if p.Report != nil {
			if q.Query.OnlyUsers && !p.Report.OnlyUsers {
				p.Report.Clients, p.Report.Addresses = withTrafficOnly(p.Report.Clients), withTrafficOnly(p.Report.Addresses)
			}
			sessions.addAll(p.Report.Clients)
			addresses.addAll(p.Report.Addresses)
			subtrees.addAll(p.Report.Subtrees)
			addUsage(&r.Total, &p.Report.Total)
		}
	}
	subtrees.add(&top.Row{Path: q.Query.Path})
	if withSizes {
		s.addSubtreeSizes(q, subtrees, &r.Total)
	}
	recounted := newRowSet(q.Recount)
	for _, t := range []table{sessions, addresses, subtrees} {
		maps.DeleteFunc(t, func(key string, _ *top.Row) bool { return !recounted.isEmptyOrContains(key) })
	}
	root := subtrees[q.Query.Path]
	delete(subtrees, root.Path)
	if root.Path == "/" { // the totals are exact, whereas rows are estimated from samples
		root.Watches, root.Ephemerals = r.Total.Watches, r.Total.Ephemerals
	}
	roundUsage(&root.Usage)
	roundUsage(&r.Total)
	r.Clients, r.Addresses = sessions.topRows(q.Query.Sort, limit), addresses.topRows(q.Query.Sort, limit)
	r.Subtrees = append([]top.Row{*root}, subtrees.topRows(q.Query.Sort, limit)...)
	return r
}

// largestMax limits the large subtrees that a report includes regardless of their depth.
const largestMax = 20

// largestSubtrees returns the paths of the largest subtrees.
func (s *Server) largestSubtrees(q top.Query) (paths []string) {
	s.withStateReadLocked(func(st *replica.State) {
		for _, sub := range st.Tree.LargestBelow(q.Path, min(q.Limit, largestMax)) {
			path := sub.Path
			if len(path) > top.PathBytesMax {
				path = wire.Parent(path[:top.PathBytesMax+1])
			}
			if !slices.Contains(paths, path) {
				paths = append(paths, path)
			}
		}
	})
	return paths
}

// addSubtreeSizes adds the number of znodes and the size of each subtree. It reads them from this server's tree alone, because
// all servers have the same tree.
func (s *Server) addSubtreeSizes(q *peerRequest, subtrees table, total *top.Usage) {
	for _, path := range q.Also {
		for depth := 0; path != "" && path != q.Query.Path; depth, path = depth+1, wire.Parent(path) {
			if depth == 0 || depthBelow(path, q.Query.Path) <= q.Query.Depth {
				subtrees.add(&top.Row{Path: path})
			}
		}
	}
	s.withStateReadLocked(func(st *replica.State) {
		for path, r := range subtrees {
			size, _ := st.Tree.Subtree(path)
			r.Znodes, r.Stored = float64(size.Nodes), float64(size.Bytes)
		}
		total.Znodes, total.Stored = float64(st.Tree.ListedNodeCount()), float64(st.Tree.Bytes())
	})
}

func depthBelow(path, root string) (depth int) {
	for ; path != root && path != ""; path = wire.Parent(path) {
		depth++
	}
	return depth
}

// measureWithTimeout calls measure, but returns nil if that does not finish within the request's timeout, for example
// because the state stays locked.
func (s *Server) measureWithTimeout(ctx context.Context, q *peerRequest, covers func(zxid.ServerID) bool) *measurement {
	request := *q // a measurement that is too late must not see later changes
	m, _ := runExclusiveWithTimeout(ctx, q.Timeout(), s.measuring, func() *measurement { return s.measure(&request, covers) })
	return m
}

// reportAnswer returns this server's part of a report, with at most the given number of rows in each table. If m is nil, the
// Answer holds an error.
func (m *measurement) reportAnswer(s *Server, limit int) *top.Answer {
	if m == nil {
		return busyAnswer()
	}
	r, isPartial := m.report(limit)
	r.Slowed = s.throttledClients()
	return &top.Answer{Report: r, Partial: isPartial}
}

func busyAnswer() *top.Answer { return &top.Answer{Error: "too busy to count its clients in time"} }

// addThrottledClients adds one server's throttled clients to a report.
func addThrottledClients(r *top.Report, list []top.ThrottledClient) {
	for _, slowed := range list {
		if i := slices.IndexFunc(r.Slowed, func(s top.ThrottledClient) bool { return s.Target == slowed.Target && s.Rate == slowed.Rate }); i >= 0 {
			r.Slowed[i].Servers = slices.Sorted(slices.Values(append(r.Slowed[i].Servers, slowed.Servers...)))
		} else {
			r.Slowed = append(r.Slowed, slowed)
		}
	}
}
