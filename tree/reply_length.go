package tree

import "github.com/zabkeeper/zabkeeper/wire"

// ReplyLength estimates how many bytes Read would append, assuming that the client may read everything. Some reads are
// expensive although their reply is short. For those, the estimate is the length of a typical reply of the same cost,
// as in TryRead. A result above bytesMax is only a lower bound.
func (t *Tree) ReplyLength(op wire.OpCode, body []byte, who *Reader, bytesMax int) int {
	l := lengthLookup{tree: t, who: who, bytesMax: bytesMax}
	switch op {
	case wire.OpMultiRead:
		m := wire.NewMultiReader(body)
		for step, more := m.Next(); more && !l.beyondLimit(); step, more = m.Next() {
			l.bytes += multiResultBytes
			l.addRead(step, &m.Reader)
		}
	case wire.OpGetData, wire.OpExists, wire.OpGetChildren, wire.OpGetChildren2, wire.OpFilteredList, wire.OpListWithData:
		r := wire.NewReader(body)
		l.addRead(op, &r)
	default: // the other reads are rare, so run them with TryRead
		unguarded := *who
		unguarded.Guard = nil
		unguarded.Settings |= SettingSkipACL
		var res ReadResult
		reply, needs := t.TryRead(op, body, &unguarded, nil, exactBytesMax, &res)
		if needs > 0 {
			return bytesMax + 1
		}
		l.bytes, l.cost = len(reply), res.Cost
	}
	return l.length()
}

const (
	multiResultBytes = 13       // the header of a result, and an error code
	exactBytesMax    = 32 << 10 // beyond this size, the length of a list of children is extrapolated
)

// lengthLookup is the state of one call of ReplyLength.
type lengthLookup struct {
	tree     *Tree
	who      *Reader
	bytesMax int
	bytes    int
	cost     int
}

func (l *lengthLookup) length() int { return max(l.bytes, l.cost*replyBytesPerUnit) }

func (l *lengthLookup) beyondLimit() bool { return l.length() > l.bytesMax }

// addRead adds the length and the cost of the next read in r. That read must be of a kind that a multiRead may contain.
func (l *lengthLookup) addRead(op wire.OpCode, r *wire.Reader) {
	var req wire.FilteredListRequest
	switch op {
	case wire.OpFilteredList:
		req.Decode(r)
	case wire.OpListWithData:
		req.DecodeWithData(r)
	default:
		var plain wire.PathWatchRequest
		plain.Decode(r)
		req.Path = plain.Path
	}
	n := l.tree.node(req.Path)
	if n == nil {
		return
	}
	l.visit(n)
	l.bytes += wire.StatBytes
	switch {
	case op == wire.OpExists:
	case op == wire.OpGetData:
		l.bytes += 4 + n.dataBytes()
	case req.Filter == wire.ListAll && !req.Stat && !req.Data:
		l.bytes += n.listBytes(exactBytesMax)
	default:
		l.addChildren(n, &req)
	}
}

// addChildren adds the length and the cost of a listing that has to visit each child. It assumes that all children pass
// the request's filter.
func (l *lengthLookup) addChildren(n *znode, req *wire.FilteredListRequest) {
	for child := range n.children().all {
		if l.beyondLimit() {
			return
		}
		l.visit(child)
		l.bytes += 4 + int(child.nameLen)
		if req.Stat {
			l.bytes += wire.StatBytes
		}
		if req.Data {
			l.bytes += 4 + child.dataBytes()
		}
	}
}

// visit adds the cost of finding a znode and checking its ACL.
func (l *lengthLookup) visit(n *znode) {
	l.cost++
	if n != extensionsNode {
		_, cost := l.tree.acls.byID[n.acl].allows(wire.PermRead, l.who.Identities, l.who.Settings)
		l.cost += cost
	}
}
