package tree

import (
	"bytes"
	"slices"

	"github.com/zabkeeper/zabkeeper/wire"
)

// parentPathBytesMax limits the total length of the paths of the parents that one transaction creates. The limit is
// what a client could have sent in a multi of plain creates. Without it, the memory would grow with the square of the
// path's length.
const parentPathBytesMax = wire.FrameBytesMax

// checkCreateParents checks the whole path in advance, because the parents are created before the node itself.
func checkCreateParents(req *Step, settings Settings) wire.ErrorCode {
	op := wire.OpCreate
	switch {
	case req.Flags.TTL():
		op = wire.OpCreateTTL
	case req.Flags == wire.FlagContainer:
		op = wire.OpCreateContainer
	}
	if code := firstCode(checkCreateMode(op, req, settings), checkSlash(req.Path)); code != wire.OK {
		return code
	}
	path := req.Path
	if req.Flags.Sequential() { // check the path with a number appended
		path = append(slices.Clip(path), '0')
	}
	if wire.CheckPath(path) != wire.OK || bytes.HasPrefix(req.Path, []byte(wire.PathExtensions+"/")) {
		return wire.ErrBadArguments
	}
	return wire.OK
}

// createParents creates a node and its missing parents, all with the same zxid. The parents are
// persistent, have no data, and get the node's ACL.
func (t *Tree) createParents(c *change, req *Step, res *OpResult) wire.ErrorCode {
	if code := checkCreateParents(req, c.settings); code != wire.OK {
		return code
	}
	rawACL, code := t.resolveACL(c, req.ACL)
	if code != wire.OK {
		return code
	}
	lastSlash := bytes.LastIndexByte(req.Path, '/')
	parent, existingEnd, code := t.nearestAncestor(c, req.Path, lastSlash)
	switch {
	case code != wire.OK:
		return code
	case !t.allowed(c, parent, wire.PermCreate):
		return wire.ErrNoAuth
	case parent.kind == kindEphemeral && existingEnd < lastSlash:
		return wire.ErrNoChildrenForEphemerals
	}
	standalone := !c.undoable // outside a multi, undo the steps here if one fails
	c.undoable = true
	for existingEnd < lastSlash && code == wire.OK {
		existingEnd = nextSlash(req.Path, existingEnd+1)
		parent, code = t.createChild(c, parent, &Step{Path: req.Path[:existingEnd], Data: []byte{}}, rawACL)
		res.Count++
	}
	if code == wire.OK {
		parent, code = t.createChild(c, parent, req, rawACL)
	}
	if standalone {
		c.undoable = false
		if code != wire.OK {
			t.undoAll()
		}
		t.discardUndos(undoDelete)
	}
	if code != wire.OK {
		return code
	}
	res.Path, res.Stat = parent.path(), parent.stat()
	return wire.OK
}

// nearestAncestor returns the lowest existing ancestor of path and the length of its path. The ancestors
// between that and lastSlash are missing.
func (t *Tree) nearestAncestor(c *change, path []byte, lastSlash int) (*znode, int, wire.ErrorCode) {
	for end := lastSlash; end > 0; end = bytes.LastIndexByte(path[:end], '/') {
		if n := t.nodes.findBytes(path[:end]); n != nil {
			return n, end, wire.OK
		}
		if c.parentPathBytes += end; c.parentPathBytes > parentPathBytesMax {
			return nil, 0, wire.ErrLimitExceeded
		}
	}
	return t.root, 0, wire.OK
}

// nextSlash returns the index of the first slash at or after the given index. There must be one.
func nextSlash(path []byte, from int) int {
	return from + bytes.IndexByte(path[from:], '/')
}
