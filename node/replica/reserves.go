package replica

import (
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// A tree that has reached its size limit may still grow a little, into reserves. They admit the writes that keep
// applications alive: ephemeral znodes, and small znodes such as their parents. They also admit the writes that an
// operator needs to stop a leak: quotas and ACLs (design note "Refusals suit the client libraries"). Each session may
// use only its share of a reserve.

// These constants say how far each kind of write may take the tree beyond its limit, in units of 1/64 of the limit.
// They differ so that a leak of one kind leaves space for the kinds listed after it.
const (
	// As long as the tree is within this many units beyond its limit, ephemeral znodes do not count against a session's
	// share, so that a client with many of them can create them again.
	unitsForAnyEphemerals = 2
	unitsForSmall         = 4
	unitsForContainers    = 5
	unitsForEphemerals    = 6
	unitsForAccess        = 8

	unitsInLimit = 64
	unitBytesMin = shareBytes
)

const (
	// shareBytes is a session's share of the reserve for ephemeral znodes, and its minimum share of the reserve for small
	// znodes. It is enough for about 50 locks.
	shareBytes = 16 << 10
	// sharesInUnit makes a session's share of small znodes grow with the limit: it is one unit divided by this number.
	// A client that keeps locking new paths needs that, because servers delete its containers only once a minute.
	sharesInUnit = 2
	// recordBytes is the memory that it takes to track a share or one path, without the path itself.
	recordBytes = 128
	// recordedBytesMin is the lower bound of the memory limit for tracking all shares. For large trees, that limit is
	// two units.
	recordedBytesMin = 1 << 20

	// Looking for the deleted znodes of a share costs time. So for a share with more than reviewAtOnce paths, the
	// leader does it at most once per reviewEvery.
	reviewAtOnce              = shareBytes / recordBytes
	reviewEvery  clock.Millis = 1000
)

// overflowReserve tracks the space that a leader has granted beyond the tree's limit. It is not replicated, and Apply does not
// depend on it.
type overflowReserve struct {
	unit int64 // in bytes; see unitsInLimit
	// start is the size of the tree at which the reserves begin. It is 0 until the tree is first full. Usually it
	// equals the limit. It is higher if this leader has found the tree larger than the limit, as after an election, a
	// restore, or a change of the limit.
	start int64
	// ceiling is the tree size at which all reserves end, even if they begin beyond the limit. Without it, each new
	// leader would add its reserves on top of its predecessor's.
	ceiling int64

	shares       map[shareKey]*sessionShare
	recordsBytes int64 // the memory that tracks the shares
}

// shareKey names a share. A session has a second share for containers, so that a program that has filled the tree with
// small znodes can still start Curator's recipes. Some of these recipes do not recover if creating their parent znodes
// fails, even after a reconnect.
type shareKey struct {
	session    uint64
	containers bool
}

// sessionShare is what one session has of the reserves. The tree itself counts the session's ephemeral znodes.
type sessionShare struct {
	after      zxid.Zxid        // the end of the log just before the session last used a reserve
	small      map[string]int64 // the bytes of its small znodes, by path; some may have been deleted
	smallBytes int64            // their sum
	reviewedAt clock.Millis     // when forgetDeleted last ran for this share
}

// tryOverflowReserve decides whether a transaction may use the reserves of a full tree. The last argument is the size that the
// tree would have after the transaction.
func (r *Replica) tryOverflowReserve(txn *tree.Transaction, growth tree.Growth, bytes int64) verdict {
	t := r.state.Tree
	reserves := &r.order.screening.reserves
	reserves.updateBounds(t.Bytes(), r.treeLimit())
	if growth.Ordinary > 0 {
		return refuseGrowth
	}
	if growth.Access > 0 && bytes > reserves.limitBytes(unitsForAccess) {
		return refuseGrowth
	}
	unapplied := bytes - t.Bytes()
	if growth.System > 0 && t.SystemBytes()+unapplied > r.treeLimit()/16 {
		return refuseGrowth
	}
	if bytes <= reserves.limitBytes(unitsForAnyEphemerals) {
		growth.Ephemeral = 0
	}
	if growth.Ephemeral == 0 && growth.Small == 0 {
		return admit
	}

	holder := shareKey{session: txn.Session, containers: growth.Ephemeral == 0 && createsContainer(txn)}
	ownShare := reserves.shareOf(holder, t)
	if v := r.checkSessionShare(holder, ownShare, growth); v != admit {
		return v
	}
	sizeLimit := reserves.limitBytes(unitsForEphemerals)
	// The locks and queues of package recipes create an ephemeral znode together with its parents.
	bringsParents := growth.Ephemeral > 0 && growth.Small > 0
	if holder.containers || bringsParents {
		sizeLimit = reserves.limitBytes(unitsForContainers)
	} else if growth.Small > 0 {
		sizeLimit = reserves.limitBytes(unitsForSmall)
	}
	if bytes > sizeLimit {
		return refuseReserve
	}
	ownShare.after = r.core.Last()
	if growth.Small > 0 {
		paths := smallZnodePaths(txn, t)
		for _, path := range paths {
			reserves.chargeToShare(ownShare, path, growth.Small/int64(len(paths)))
		}
	}
	return admit
}

// checkSessionShare decides whether a session's share allows this growth.
func (r *Replica) checkSessionShare(holder shareKey, ownShare *sessionShare, growth tree.Growth) verdict {
	t := r.state.Tree
	reserves := &r.order.screening.reserves
	treeShowsShare := r.appliedBeyond(ownShare.after)
	if growth.Ephemeral > 0 {
		if t.EphemeralBytesOf(holder.session)+growth.Ephemeral > shareBytes {
			return refuseShare
		}
		if !treeShowsShare {
			return postpone
		}
	}
	shareLimit := max(shareBytes, reserves.unit/sharesInUnit)
	if growth.Small == 0 || ownShare.smallBytes+growth.Small <= shareLimit {
		return admit
	}
	if !treeShowsShare {
		return postpone
	}
	if len(ownShare.small) <= reviewAtOnce || r.now-ownShare.reviewedAt >= reviewEvery {
		ownShare.reviewedAt = r.now
		reserves.forgetDeleted(ownShare, t)
	}
	if ownShare.smallBytes+growth.Small <= shareLimit {
		return admit
	}
	if growth.Ephemeral > 0 || holder.containers {
		return refuseShare
	}
	return refuseGrowth
}

// createsContainer reports whether a transaction creates a parent as Curator's recipes do.
func createsContainer(txn *tree.Transaction) bool {
	for s := range txn.Steps {
		if s.Op == wire.OpCreateContainer || s.Flags == wire.FlagContainer {
			return true
		}
	}
	return false
}

// updateBounds sets where the reserves begin and end, given the size of a full tree.
func (rs *overflowReserve) updateBounds(bytes, limit int64) {
	rs.unit = max(limit/unitsInLimit, unitBytesMin)
	allReserves := unitsForAccess * rs.unit
	if rs.start == 0 || bytes < rs.start || bytes > rs.start+allReserves {
		rs.start = max(bytes, limit)
	}
	rs.start = max(rs.start, limit)               // the limit of the disks may have risen
	rs.ceiling = limit + allReserves - shareBytes // leave a margin, because estimates of growth can be a little too low
	if rs.start > limit+allReserves {             // reserves cannot have made the tree so large
		rs.ceiling = rs.start + allReserves
	}
}

// limitBytes returns the size of the tree at which a reserve of the given number of units ends.
func (rs *overflowReserve) limitBytes(units int64) int64 {
	return min(rs.start+units*rs.unit, rs.ceiling)
}

// shareOf returns a session's share, which may be new.
func (rs *overflowReserve) shareOf(holder shareKey, t *tree.Tree) *sessionShare {
	if limit := max(2*rs.unit, recordedBytesMin); rs.recordsBytes > limit {
		rs.forgetClosedSessions(t)
		// If that has not freed enough memory, forget all shares. Every session then gets a fresh share, but the
		// reserves as a whole stay limited.
		if rs.recordsBytes > limit/2 {
			rs.shares = nil
			rs.recordsBytes = 0
		}
	}
	if ownShare := rs.shares[holder]; ownShare != nil {
		return ownShare
	}
	if rs.shares == nil {
		rs.shares = map[shareKey]*sessionShare{}
	}
	ownShare := &sessionShare{small: map[string]int64{}}
	rs.shares[holder] = ownShare
	rs.recordsBytes += recordBytes
	return ownShare
}

// chargeToShare adds small znodes to a share. A path that is set or created again counts once.
func (rs *overflowReserve) chargeToShare(ownShare *sessionShare, path string, bytes int64) {
	before, known := ownShare.small[path]
	if !known {
		rs.recordsBytes += recordBytes + int64(len(path))
	}
	bytes = max(bytes, before, recordBytes)
	ownShare.small[path] = bytes
	ownShare.smallBytes += bytes - before
}

// forgetDeleted removes the znodes that no longer exist from a share, so that the session can use their space again.
func (rs *overflowReserve) forgetDeleted(ownShare *sessionShare, t *tree.Tree) {
	for path, bytes := range ownShare.small {
		if _, exists := t.EphemeralOwner(path); !exists {
			delete(ownShare.small, path)
			ownShare.smallBytes -= bytes
			rs.recordsBytes -= recordBytes + int64(len(path))
		}
	}
}

// forgetClosedSessions drops the shares of sessions that the tree does not have.
func (rs *overflowReserve) forgetClosedSessions(t *tree.Tree) {
	for holder, ownShare := range rs.shares {
		if _, exists := t.Session(holder.session); exists {
			continue
		}
		delete(rs.shares, holder)
		rs.recordsBytes -= recordBytes
		for path := range ownShare.small {
			rs.recordsBytes -= recordBytes + int64(len(path))
		}
	}
}

// smallZnodePaths returns the paths under which a share records a transaction's small znodes. These are all paths that the
// transaction creates or, if it creates none, the first path that it sets. The result has at least one element.
func smallZnodePaths(txn *tree.Transaction, t *tree.Tree) []string {
	var created []string
	firstSet := ""
	for s := range txn.Steps {
		path := string(s.Path)
		if s.Op == wire.OpCreateParents && s.Flags.Ephemeral() {
			path = wire.Parent(path)
		} else if !s.Grows() || s.Flags.Ephemeral() {
			continue
		}
		_, exists := t.EphemeralOwner(path)
		if !exists && s.Op != wire.OpSetData {
			created = append(created, path)
		} else if firstSet == "" {
			firstSet = path
		}
	}
	if len(created) == 0 {
		return []string{firstSet}
	}
	return created
}
