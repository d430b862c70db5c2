package tree

// This file finds the sessions that are affected when a tree is replaced. Only replies depend on it, never the state.

// outdatedMax is the largest number of sessions that are ended for one step of a restore.
const outdatedMax = 1000

// outdatedSessions returns up to outdatedMax sessions that began before the unfinished copy did. It leaves out the
// session that sent this transaction.
func (t *Tree) outdatedSessions(c *change) (ids []uint64) {
	for s := range t.sessionsAfter(0) {
		later := uint64(t.mirror.zxid) < s.ID && s.ID < uint64(c.zxid)
		if later || s.ID == c.session {
			continue
		}
		if ids = append(ids, s.ID); len(ids) == outdatedMax {
			break
		}
	}
	return ids
}

// LongestLease returns the longest timeout, in ms, of any session that has ephemeral znodes. For that long after its
// last reply, a client may believe that it still holds a lock. LongestLease looks at no more sessions than the budget
// of one transaction allows.
func (t *Tree) LongestLease() (ms int32) {
	cost := 0
	for s := range t.sessionsAfter(0) {
		if cost++; cost > TransactionCostMax {
			break
		}
		if s.TimeoutMs <= ms || s.ephemerals == nil {
			continue
		}
		for id := range s.ephemerals.nodes {
			// A backup's invitation is an ephemeral znode below /zookeeper/config. It is not a lock, so it does not
			// count.
			if !isClusterSpecific([]byte(t.nodes.at(id).path())) {
				ms = s.TimeoutMs
				break
			}
		}
	}
	return ms
}
