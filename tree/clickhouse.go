package tree

import "github.com/zabkeeper/zabkeeper/wire"

// keeperNode returns the virtual node at path that tells ClickHouse what this server can do, or nil. Like
// extensionsNode, it is not part of any tree. Only getData sees it, so a client can still create a real znode at that
// path, as in ZooKeeper, and then reads the real one.
func (t *Tree) keeperNode(path []byte) *znode {
	switch string(path) {
	case wire.PathKeeperFlags:
		if t.format3 {
			return keeperWritesNode
		}
		return keeperFlagsNode
	case wire.PathKeeperVersion:
		return keeperVersionNode
	}
	return nil
}

var (
	keeperFlagsNode   = virtualNode(wire.PathKeeperFlags, wire.KeeperFlags())
	keeperWritesNode  = virtualNode(wire.PathKeeperFlags, wire.KeeperFlagsWithWrites())
	keeperVersionNode = virtualNode(wire.PathKeeperVersion, []byte(wire.KeeperVersion))
)

// appendFilteredList answers OpFilteredList and OpListWithData. A request that reveals more than the names of the children
// needs READ permission on each of them.
func (t *Tree) appendFilteredList(op wire.OpCode, r *wire.Reader, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	var req wire.FilteredListRequest
	if op == wire.OpFilteredList {
		req.Decode(r)
	} else {
		req.DecodeWithData(r)
	}
	if !r.OK() || req.Path == nil {
		return dst, wire.ErrMarshalling
	}
	q.path = req.Path
	n, code := t.findReadable(req.Path, q)
	if code != wire.OK {
		return dst, code
	}
	var listed []*znode
	if req.Filter == wire.ListAll && !req.Stat && !req.Data {
		dst = appendChildren(dst, n, q)
	} else if dst, listed, code = t.appendListed(dst, n, req.Filter, q); code != wire.OK {
		return dst, code
	}
	if req.Watch {
		q.watch = WatchChild
	}
	stat := n.stat()
	dst = stat.Append(dst)
	if op == wire.OpListWithData {
		dst = appendStats(dst, listed, req.Stat)
		dst = appendData(dst, listed, req.Data, q)
	}
	return dst, wire.OK
}

// appendListed appends the names of n's children that pass the filter, and returns these children.
func (t *Tree) appendListed(dst []byte, n *znode, filter wire.ListFilter, q *query) ([]byte, []*znode, wire.ErrorCode) {
	start, listed := len(dst), []*znode{}
	dst = wire.AppendInt(dst, 0)
	unlisted := n.unlistedChild()
	for child := range n.children().all {
		if child == unlisted {
			continue
		}
		q.cost++
		if q.truncated = q.budgetSpent(dst); q.truncated {
			break
		}
		if !t.childReadable(q, child) {
			return dst[:start], nil, wire.ErrNoAuth
		}
		ephemeral := child.kind == kindEphemeral
		if ephemeral && filter == wire.ListPersistent || !ephemeral && filter == wire.ListEphemeral {
			continue
		}
		dst, listed = wire.AppendString(dst, child.name()), append(listed, child)
	}
	wire.AppendInt(dst[start:start], int32(len(listed)))
	return dst, listed, wire.OK
}

// appendStats appends the vector of the nodes' Stats, which is empty unless the client asked for them.
func appendStats(dst []byte, nodes []*znode, asked bool) []byte {
	if !asked {
		return wire.AppendInt(dst, 0)
	}
	dst = wire.AppendInt(dst, int32(len(nodes)))
	for _, n := range nodes {
		stat := n.stat()
		dst = stat.Append(dst)
	}
	return dst
}

// appendData is like appendStats, for the nodes' data.
func appendData(dst []byte, nodes []*znode, asked bool, q *query) []byte {
	if !asked {
		return wire.AppendInt(dst, 0)
	}
	dst = wire.AppendInt(dst, int32(len(nodes)))
	for _, n := range nodes {
		q.cost += n.dataBytes() >> 10
		if q.truncated = q.truncated || q.budgetSpent(dst); q.truncated {
			break
		}
		dst = wire.AppendBuffer(dst, n.data())
	}
	return dst
}
