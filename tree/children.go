package tree

import "github.com/zabkeeper/zabkeeper/internal/invariant"

// childList holds a node's children sorted by name. A search takes logarithmic time, and each child takes four bytes
// plus a little spare capacity.
type childList struct {
	dir              string // the parent's path and a slash: the prefix of every child's path
	parent           *znode
	store            *nodeStore
	chunks           chunked[nodeID]
	number           uint32 // identifies this list in nodeStore.lists
	count            uint32
	descendants      uint32 // number of the parent's descendants
	descendantBytes  int64  // bytes of their data
	descendantMemory int64  // sum of their memory
}

func (l *childList) at(chunk, at int) *znode { return l.store.at(l.chunks[chunk][at]) }

// locate returns the position of name, or where to insert it.
func (l *childList) locate(name string) (chunk, at int, found bool) {
	lo, hi := 0, len(l.chunks) // first chunk that starts after name
	for lo < hi {
		mid := int(uint(lo+hi) >> 1)
		if l.at(mid, 0).name() <= name {
			lo = mid + 1
		} else {
			hi = mid
		}
	}
	if lo == 0 {
		return 0, 0, false
	}
	c := l.chunks[lo-1]
	i, j := 0, len(c)
	for i < j {
		mid := int(uint(i+j) >> 1)
		if l.store.at(c[mid]).name() < name {
			i = mid + 1
		} else {
			j = mid
		}
	}
	return lo - 1, i, i < len(c) && l.store.at(c[i]).name() == name
}

// insert returns false if there is a child with the same name.
func (l *childList) insert(n *znode) bool {
	// Numbered names usually sort after all existing children, so try the end of the list first.
	if end := len(l.chunks) - 1; end >= 0 && l.last().name() < n.name() {
		l.chunks.insert(end, len(l.chunks[end]), n.id)
	} else if chunk, at, found := l.locate(n.name()); !found {
		l.chunks.insert(chunk, at, n.id)
	} else {
		return false
	}
	l.count++
	return true
}

func (l *childList) remove(n *znode) {
	chunk, at, found := l.locate(n.name())
	invariant.Assert(found, "a child is not in its parent's list")
	l.chunks.remove(chunk, at)
	l.count--
}

// after returns the first child whose name sorts after the given name, or nil.
func (l *childList) after(name string) (next *znode) {
	l.from(name, func(n *znode) bool {
		if n.name() != name {
			next = n
		}
		return next == nil
	})
	return next
}

func (l *childList) first() *znode { return l.at(0, 0) }

func (l *childList) last() *znode {
	end := len(l.chunks) - 1
	return l.at(end, len(l.chunks[end])-1)
}

// from iterates over the children, beginning at the given name or the next higher one, until yield returns false. l may
// be nil.
func (l *childList) from(name string, yield func(*znode) bool) {
	if l != nil {
		chunk, at, _ := l.locate(name)
		l.chunks.from(chunk, at, func(id nodeID) bool { return yield(l.store.at(id)) })
	}
}

// all iterates over the children in order; l may be nil.
func (l *childList) all(yield func(*znode) bool) {
	if l != nil {
		l.chunks.from(0, 0, func(id nodeID) bool { return yield(l.store.at(id)) })
	}
}
