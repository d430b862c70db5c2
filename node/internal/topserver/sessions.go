package topserver

import (
	"cmp"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// ServerID implements top.Sessions.
func (s *Server) ServerID() uint32 { return uint32(s.ID) }

// Sessions implements top.Sessions.
func (s *Server) Sessions() (all []top.Session) {
	s.eachSession(func(zxid.ServerID) bool { return true }, func(st *replica.State, sess *session) {
		stored, _ := st.Tree.Session(sess.id) // a local session has only its connection
		one := top.Session{
			ID:         sess.id,
			Server:     uint32(sess.server),
			Address:    sess.address(),
			Identities: sess.client.Identities[:min(len(sess.client.Identities), ownerIdentitiesMax)],
			TimeoutMs:  stored.TimeoutMs,
			Ephemerals: st.Tree.EphemeralsOf(sess.id),
		}
		if c := sess.conn; c != nil {
			info := c.Info()
			one.Connection, one.TimeoutMs, one.SinceMs, one.Requests = c.ID(), info.TimeoutMs, info.OpenedMs, info.Received
			s.State.Watches.Lock()
			one.Watches, _ = st.Watches.Of(c.WatcherID())
			s.State.Watches.Unlock()
		}
		all = append(all, one)
	})
	return all
}

// Paths implements top.Sessions.
func (s *Server) Paths(sess *top.Session, limit int) (ephemerals, watches []top.Path) {
	var paths []string
	s.withStateReadLocked(func(st *replica.State) { paths = st.Tree.Ephemerals(sess.ID) })
	for _, path := range paths[:min(len(paths), limit)] {
		ephemerals = append(ephemerals, top.Path{Path: path})
	}
	if sess.Connection == 0 {
		return ephemerals, nil
	}
	lock := func() { s.State.RLock(); s.State.Watches.Lock() }
	unlock := func() { s.State.Watches.Unlock(); s.State.RUnlock() }
	lock()
	for path, kind := range s.State.Current().Watches.WatchesOf(tree.WatcherID(sess.Connection), func() { unlock(); lock() }) {
		if len(watches) == limit {
			break
		}
		watches = append(watches, top.Path{Path: path, Kind: kind})
	}
	unlock()
	slices.SortFunc(watches, func(a, b top.Path) int {
		return cmp.Or(strings.Compare(a.Path, b.Path), strings.Compare(a.Kind, b.Kind))
	})
	return ephemerals, slices.Compact(watches)
}

// VisibleTo implements top.Sessions.
func (s *Server) VisibleTo(session uint64) func(path string) bool {
	for _, c := range s.Clients.Connections() {
		if id, _ := c.Session(); id == session && id != 0 {
			return c.VisiblePathFilter()
		}
	}
	return func(string) bool { return false }
}
