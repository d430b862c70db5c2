package topserver

import (
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/zpath"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Limits of a measurement.
const (
	samplesMax     = 2048   // sampled watched paths, and sampled ephemeral znodes
	sessionRowsMax = 1024   // the table of sessions is pruned when it has this many rows
	addressesMax   = 20_000 // the same limit for the table of addresses; the sum for a pruned address restarts at 0
	pathsMax       = 20_000 // the limit for rows of subtrees; further subtrees count only toward their ancestors
	// Each session and each sample adds one of these durations to Report.PauseMs, the recommended pause between
	// reports. Each duration is about a hundred times the cost of its item; see BenchmarkTop in package node.
	pausePerSession = 400 * time.Microsecond
	pausePerSample  = 100 * time.Microsecond
)

// measurement is one server's part of a Report.
type measurement struct {
	s          *Server
	query      top.Query
	extraPaths []string // subtrees to count whatever their depth
	only       rowSet   // if it is not empty, the tables get no other rows

	total                         top.Usage
	sessions, addresses, subtrees table
	active                        map[uint64]*top.Row // sessions with traffic that are not in the tables yet
	candidates                    []candidate         // for Query.OnlyUsers
	pause                         time.Duration
	hasDropped                    bool // a table has reached its limit, so rows are missing or too low
}

// measure counts the traffic, watches and sessions of this server's clients. It also counts the sessions of the servers
// that the function 'covers' selects, as far as the tree knows them.
func (s *Server) measure(q *peerRequest, covers func(zxid.ServerID) bool) *measurement {
	m := &measurement{
		s:          s,
		query:      q.Query,
		extraPaths: q.Also,
		only:       newRowSet(q.Recount),
		sessions:   table{},
		addresses:  table{},
		subtrees:   table{},
		active:     map[uint64]*top.Row{},
	}
	m.addTraffic()
	s.eachSession(covers, m.measureSession)
	for id, r := range m.active { // these sessions have ended or moved to another server
		m.addSession(candidate{row: r, address: r.Address, id: id})
	}
	m.addUsers()
	s.withStateReadLocked(func(st *replica.State) {
		s.State.Watches.Lock()
		defer s.State.Watches.Unlock()
		for path, watches := range st.Watches.SampleWatches(samplesMax) {
			m.addUsageToAncestors(path, &top.Usage{Watches: watches}, 0)
		}
	})
	return m
}

func (m *measurement) addTraffic() {
	for _, a := range m.s.Clients.SampledActivity() {
		if m.query.Path != "/" && !zpath.Within(a.Path, m.query.Path) {
			continue
		}
		u := top.Usage{Requests: a.Requests, Writes: a.Writes, Bytes: a.Bytes}
		m.addUsageToAncestors(a.Path, &u, a.Counted)
		r := m.active[a.Session]
		if r == nil {
			r = &top.Row{Server: uint32(m.s.ID)}
			m.active[a.Session] = r
		}
		r.Address, r.Identities = a.Client.Address, a.Client.Identities
		addUsage(&r.Usage, usageCountedInSubtree(m.query.Path, &u, a.Counted))
	}
}

// usageCountedInSubtree returns the part of u that counts in a subtree. A multi counts there as one request, however many of the
// subtree's znodes it writes; see clients.Activity.Counted.
func usageCountedInSubtree(subtree string, u *top.Usage, counted int) *top.Usage {
	if len(subtree) <= counted {
		return &top.Usage{Bytes: u.Bytes}
	}
	return u
}

// measureSession adds one session to the measurement. The caller holds the read lock of the replicated state.
func (m *measurement) measureSession(st *replica.State, sess *session) {
	r := m.active[sess.id]
	if r == nil {
		r = &top.Row{}
	}
	delete(m.active, sess.id)
	r.Address, r.Identities, r.Server, r.Sessions = sess.address(), firstIdentities(sess.client.Identities), uint32(sess.server), 1
	znodes := st.Tree.EphemeralBytesOf(sess.id)
	c := candidate{row: r, address: sess.client.Address, id: sess.id}
	if sess.conn != nil {
		c.connection = sess.conn.ID()
		m.s.State.Watches.Lock()
		count, bytes := st.Watches.Of(sess.conn.WatcherID())
		m.s.State.Watches.Unlock()
		r.Watches, r.Stored = float64(count), float64(bytes+sess.conn.Bytes())
		// Also consider how much the connection has added to the tree. Limit that to the size of the tree, because
		// other clients may have deleted those znodes since.
		znodes = max(znodes, min(sess.conn.BytesAddedToTree(), st.Tree.Bytes()))
	}
	r.Stored += float64(tree.SessionBytes + znodes)
	if count := st.Tree.EphemeralsOf(sess.id); count > 0 {
		r.Ephemerals = float64(count)
		sampleEvery, before := st.Tree.EphemeralCount()/samplesMax+1, int(m.total.Ephemerals)
		for path := range st.Tree.SampleEphemerals(sess.id, (before+count)/sampleEvery-before/sampleEvery, top.PathBytesMax) {
			m.addUsageToAncestors(path, &top.Usage{Ephemerals: float64(sampleEvery)}, 0)
		}
	}
	m.addSession(c)
}

func (m *measurement) addSession(c candidate) {
	m.pause += pausePerSession
	addUsage(&m.total, &c.row.Usage)
	c.row.Session = sessionText(c.id)
	if m.query.OnlyUsers {
		m.candidates = append(m.candidates, c)
	} else {
		m.addClientRows(c.row, c.address)
	}
}

func (m *measurement) addClientRows(r *top.Row, address string) {
	m.addRowWithPruning(m.sessions, r, sessionRowsMax)
	if address != "" {
		m.addRowWithPruning(m.addresses, &top.Row{Address: address, Usage: r.Usage}, addressesMax)
	}
}

func (m *measurement) addRowWithPruning(t table, r *top.Row, maxRows int) {
	if !m.only.isEmptyOrContains(keyOf(r)) {
		return
	}
	t.add(r)
	if len(t) >= maxRows {
		t.prune(m.query)
		m.hasDropped = true
	}
}

// addUsageToAncestors counts u in the subtrees that contain path.
func (m *measurement) addUsageToAncestors(path string, u *top.Usage, counted int) {
	m.pause += pausePerSample
	root := m.query.Path
	if !zpath.Within(path, root) {
		return
	}
	m.addSubtree(root, usageCountedInSubtree(root, u, counted))
	end := len(strings.TrimSuffix(root, "/"))
	for depth := 0; depth < m.query.Depth && end+1 < len(path); depth++ {
		name := path[end+1 : min(len(path), top.PathBytesMax+2)]
		name, _, _ = strings.Cut(name, "/")
		end += 1 + len(name)
		if end > top.PathBytesMax {
			return
		}
		m.addSubtree(path[:end], usageCountedInSubtree(path[:end], u, counted))
	}
	for _, deep := range m.extraPaths {
		if len(deep) > end && deep != root && zpath.Within(path, deep) {
			m.addSubtree(deep, usageCountedInSubtree(deep, u, counted))
		}
	}
}

func (m *measurement) addSubtree(path string, u *top.Usage) {
	switch r := m.subtrees[path]; {
	case r != nil:
		addUsage(&r.Usage, u)
	case len(m.subtrees) >= pathsMax:
		m.hasDropped = true
	case m.only.isEmptyOrContains(path):
		m.subtrees.add(&top.Row{Path: strings.Clone(path), Usage: *u})
	}
}

// report returns the top rows of each table, up to the given limit, and says whether it has left out any.
func (m *measurement) report(limit int) (r *top.Report, isPartial bool) {
	isPartial = m.hasDropped
	rows := func(t table) []top.Row {
		if len(t) <= limit {
			return t.rows()
		}
		isPartial = true
		return t.topRows(m.query.Sort, limit)
	}
	r = &top.Report{
		Total:     m.total,
		Clients:   rows(m.sessions),
		Addresses: rows(m.addresses),
		Subtrees:  rows(m.subtrees),
		PauseMs:   m.pause.Milliseconds(),
		OnlyUsers: m.query.OnlyUsers,
	}
	// A server that asks for no recount relies on getting these rows.
	for _, path := range append([]string{m.query.Path}, m.extraPaths...) {
		if row := m.subtrees[path]; row != nil && !slices.ContainsFunc(r.Subtrees, func(r top.Row) bool { return r.Path == path }) {
			r.Subtrees = append(r.Subtrees, *row)
		}
	}
	return r, isPartial
}

// session is a session, and its connection to this server.
type session struct {
	id     uint64
	server zxid.ServerID
	client tree.Client
	conn   *clients.Conn // nil if the session is not connected to this server
	remote string
}

// address returns the client's address, with the port if the client is connected to this server.
func (sess *session) address() string {
	if sess.conn != nil {
		return sess.remote
	}
	return sess.client.Address
}

// identitiesPerRow limits the identities in a Row.
const identitiesPerRow = 4

func firstIdentities(identities []string) []string {
	if len(identities) > identitiesPerRow {
		return slices.Clone(identities[:identitiesPerRow])
	}
	return identities
}

// sessionsAtOnce is how many sessions are visited with the state locked, which takes a fraction of a millisecond.
const sessionsAtOnce = 128

// eachSession calls the function 'visit' with the state locked. It visits the sessions that are connected to this
// server, and the other sessions that belong to a server that the function 'covers' selects.
func (s *Server) eachSession(covers func(zxid.ServerID) bool, visit func(*replica.State, *session)) {
	connected := map[uint64]bool{}
	var batch []session
	for conns := range slices.Chunk(s.Clients.Connections(), sessionsAtOnce) {
		batch = batch[:0]
		for _, c := range conns {
			if id, remote := c.Session(); id != 0 && !connected[id] {
				connected[id] = true
				batch = append(batch, session{id: id, server: s.ID, client: c.Client(), conn: c, remote: remote})
			}
		}
		s.withStateReadLocked(func(st *replica.State) {
			for i := range batch {
				visit(st, &batch[i])
			}
		})
	}
	for last, more := uint64(0), true; more; {
		s.withStateReadLocked(func(st *replica.State) {
			left := sessionsAtOnce
			for stored := range st.Tree.SessionsAfter(last) {
				last = stored.ID
				if covers(stored.Owner) && !connected[stored.ID] {
					visit(st, &session{id: stored.ID, server: stored.Owner, client: st.IdentitiesOf(stored.ID).Client()})
				}
				left--
				if left == 0 {
					break
				}
			}
			more = left == 0
		})
	}
}
