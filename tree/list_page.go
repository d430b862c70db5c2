package tree

import (
	"bytes"
	"strings"

	"github.com/zabkeeper/zabkeeper/wire"
)

// pageBytesMax bounds every page. It is the limit of clients that use ZooKeeper's default.
const pageBytesMax = wire.FrameBytesMax

// appendPage answers OpListPage. A page lists at least one child, unless no child matches the request. Its cost is one
// search plus the children on the page, however many other children the znode has.
func (t *Tree) appendPage(req *wire.ListPageRequest, q *query, dst []byte) ([]byte, wire.ErrorCode) {
	knownFlags := req.Flags == 0 || req.Flags&^wire.PageKinds == wire.PageStats
	if req.Path == nil || req.Limit < 0 || !knownFlags {
		return dst, wire.ErrBadArguments
	}
	n, code := t.findReadable(req.Path, q)
	if code != wire.OK {
		return dst, code
	}
	bytesLeft := pageBytesMax
	if q.ReplyBytesMax > 0 {
		bytesLeft = min(bytesLeft, q.ReplyBytesMax)
	}
	bytesLeft -= wire.ReplyHeaderBytes + 4 + 1 + wire.StatBytes
	start, count, more := len(dst), int32(0), false
	dst = wire.AppendInt(dst, 0)
	first := req.After
	if bytes.Compare(req.Prefix, first) > 0 {
		first = req.Prefix
	}
	after, prefix, unlisted := string(req.After), string(req.Prefix), n.unlistedChild()
	n.children().from(string(first), func(child *znode) bool {
		name := child.name()
		if name == after || child == unlisted {
			return true
		}
		if !strings.HasPrefix(name, prefix) {
			return false
		}
		before := len(dst)
		if more = req.Limit > 0 && count == req.Limit || count > 0 && q.budgetSpent(dst); more {
			return false
		}
		dst = t.appendPageEntry(dst, child, name, req.Flags, q)
		if more = count > 0 && len(dst)-start-4 > bytesLeft; more {
			dst = dst[:before]
			return false
		}
		count++
		return true
	})
	wire.AppendInt(dst[start:start], count)
	stat := n.stat()
	return stat.Append(wire.AppendBool(dst, more)), wire.OK
}

func (t *Tree) appendPageEntry(dst []byte, child *znode, name string, flags int32, q *query) []byte {
	q.cost++
	hasStat := flags&wire.PageStats != 0 && t.childReadable(q, child)
	dst = wire.AppendBool(wire.AppendString(dst, name), hasStat)
	if hasStat {
		stat := child.stat()
		if flags&wire.PageKinds != 0 {
			stat.EphemeralOwner = child.pageKind()
		}
		dst = stat.Append(dst)
	}
	return dst
}

// pageKind returns the node's kind as wire.PageKinds describes it.
func (n *znode) pageKind() int64 {
	switch n.kind {
	case kindEphemeral:
		return wire.PageKindEphemeral
	case kindContainer:
		return wire.PageKindContainer
	case kindTTL:
		return int64(n.owner())
	default:
		return 0
	}
}
