package tree

// This file finds the sessions that are affected when a tree is replaced. Only replies depend on it, never the state.

// outdatedMax is how many sessions one step of a restore ends.
const outdatedMax = 1000

// outdatedSessions returns some of the sessions that began before the unfinished copy did, except that of the transaction.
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

// LongestLease returns the longest timeout, in ms, of a session that has ephemeral znodes: for that long after its last
// answer, a client may believe that it holds a lock. It looks at no more sessions than a transaction can afford.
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
			if !isClusterSpecific([]byte(t.nodes.at(id).path())) { // the invitation of a backup is not a lock
				ms = s.TimeoutMs
				break
			}
		}
	}
	return ms
}
