package tree

import "github.com/zabkeeper/zabkeeper/wire"

// This file applies the writes of ClickHouse Keeper. docs/internals/extension-records.md says where they differ from Keeper's own.

func checkCreateIfNotExists(s *Step, settings Settings) wire.ErrorCode {
	if s.Flags.Sequential() || s.Flags.TTL() {
		return wire.ErrBadArguments
	}
	return firstCode(checkCreateMode(s.Op, s, settings), checkSlash(s.Path))
}

// createIfNotExists creates a znode unless it exists. Unlike Keeper, it checks no ACL if the znode exists. With data
// format 3, ClickHouse sends this operation for ancestors that it never touches with format 2. If their ACLs were
// checked, turning on format 3 would lock ClickHouse out permanently.
func (t *Tree) createIfNotExists(c *change, s *Step, res *OpResult) wire.ErrorCode {
	if code := checkCreateIfNotExists(s, c.settings); code != wire.OK {
		return code
	}
	c.cost += 1 + pathCost(len(s.Path))
	switch {
	case t.node(s.Path) != nil:
		res.Path = string(s.Path)
		return res.skip()
	case s.mustExist:
		return wire.ErrNoAuth
	}
	return t.create(c, s, res)
}

// keeperCheckNotExists succeeds unless the znode exists with the step's version.
func (t *Tree) keeperCheckNotExists(c *change, s *Step) wire.ErrorCode {
	switch code := t.check(c, s); code {
	case wire.OK:
		return wire.ErrNodeExists
	case wire.ErrNoNode, wire.ErrBadVersion:
		return wire.OK
	default:
		return code
	}
}

// checkStat is like the operation "check", but also compares the znode's Stat with the one in the request. It skips the
// fields that are -1 in the request.
func (t *Tree) checkStat(c *change, s *Step) wire.ErrorCode {
	if code := t.check(c, s); code != wire.OK {
		return code
	}
	var expected wire.Stat
	r := wire.NewReader(s.stat[:])
	expected.Decode(&r)
	n := t.node(s.Path)
	stat := n.stat()
	if n.unlistedChild() != nil { // the outcome of a stored transaction depends on the stored children
		stat.NumChildren++
		stat.Cversion--
	}
	actual := statFields(stat)
	for i, want := range statFields(expected) {
		if want != -1 && want != actual[i] {
			return wire.ErrBadVersion
		}
	}
	return wire.OK
}

func statFields(s wire.Stat) [11]int64 {
	return [...]int64{
		s.Czxid, s.Mzxid, s.Pzxid, s.Ctime, s.Mtime, s.EphemeralOwner,
		int64(s.Version), int64(s.Cversion), int64(s.Aversion), int64(s.DataLength), int64(s.NumChildren),
	}
}

// removeRecursive deletes a subtree. It returns ErrNotEmpty if the subtree exceeds the client's limit, or the server's.
// Keeper's clients then remove the znodes in batches.
func (t *Tree) removeRecursive(c *change, s *Step, res *OpResult) wire.ErrorCode {
	switch code := t.deleteRecursive(c, &Step{Op: s.Op, Path: s.Path, Version: -1, Limit: s.Limit}, res); code {
	case wire.ErrLimitExceeded:
		return wire.ErrNotEmpty
	case wire.ErrNoNode:
		c.cost += 1 + pathCost(len(s.Path))
		return res.skip()
	default:
		return code
	}
}

// tryRemove is a delete that fails only if the path is invalid or the client lacks permission. If the znode is missing,
// has another version or has children, the step is skipped and counts as a success.
func (t *Tree) tryRemove(c *change, s *Step, res *OpResult) wire.ErrorCode {
	switch code := t.delete(c, s); code {
	case wire.ErrNoNode, wire.ErrBadVersion, wire.ErrNotEmpty:
		c.cost += 1 + pathCost(len(s.Path))
		return res.skip()
	default:
		return code
	}
}

func (r *OpResult) skip() wire.ErrorCode {
	r.Skipped = true
	return wire.OK
}
