package parallel

import (
	"errors"
	"sync/atomic"
)

// ReadsMax is how many requests the reads of a Walk have in flight together.
const ReadsMax = 256

const (
	// windowBytes limits the nodes that are read in one round, together with those that wait before them.
	windowBytes = 8 << 20
	// heldBytesMax limits all nodes that were read and not yet visited. It is larger than the window, because in a
	// depth-first walk, a node's children push its later siblings out of the window.
	heldBytesMax = 4 * windowBytes
	// nodeBytes is what a node counts without a reservation.
	nodeBytes = 512
)

// Walk visits trees in order, and reads ahead, so that a slow link costs one round trip for ReadsMax nodes, whatever
// the shape of the trees (design note "One walk reads every subtree"). A key of type K names a node, and V is what a
// read finds.
type Walk[K, V any] struct {
	// DepthFirst visits a node's descendants before its next sibling. Otherwise the walk goes level by level, and reads
	// a node only after it has visited the parent.
	DepthFirst bool
	// Requests is how many requests one Read has in flight at a time, if that is more than one.
	Requests int
	// Read runs concurrently. Before it fetches something that may be large, it calls Budget.Reserve, and returns that
	// method's error. The walk then calls it again later.
	Read func(key K, budget *Budget) (value V, children []K, err error)
	// Visit gets the result of Read in the caller's goroutine, while no read is running. Its error ends the walk.
	Visit func(key K, value V, err error) error
}

// Budget is one read's share of the bytes that a Walk may read ahead. A nil Budget has no limit.
type Budget struct {
	free      *atomic.Int64 // shared by the reads of a round
	isGranted bool          // the walk has made room for this read
	bytes     int64
}

var errPostponed = errors.New("the read must wait until earlier nodes have been visited")

// Reserve announces how many bytes the read is going to fetch and keep in all. A later call replaces the amount.
func (b *Budget) Reserve(bytes int) error {
	if b == nil {
		return nil
	}
	more := int64(bytes) - b.bytes
	b.bytes = int64(bytes)
	if b.free.Add(-more) < 0 && more > 0 && !b.isGranted {
		b.free.Add(more)
		return errPostponed
	}
	return nil
}

// ListBytes estimates the memory for the paths of a node's children.
func ListBytes(parent string, children int32) int {
	const nameBytes = 64 // including the string's header
	return int(min(int64(children)*int64(len(parent)+nameBytes), heldBytesMax))
}

// step is a node in the list of those that wait for their visit.
type step[K, V any] struct {
	key      K
	siblings []K // they follow this node, and get their steps when the window reaches them
	next     *step[K, V]
	budget   Budget

	isRead   bool
	value    V
	children []K
	err      error
}

func (s *step[K, V]) bytes() int64 { return nodeBytes + s.budget.bytes }

// agenda is the state of one run of a Walk.
type agenda[K, V any] struct {
	first, last *step[K, V]
	held        int64 // the bytes of the steps that are read
	free        atomic.Int64
}

// Run visits the roots in their order, and all nodes below them.
func (w Walk[K, V]) Run(roots ...K) error {
	readsMax := max(1, ReadsMax/max(1, w.Requests))
	pool := NewPool(readsMax)
	defer pool.Close()
	var a agenda[K, V]
	var round []*step[K, V]
	a.insert(nil, roots)
	for a.first != nil {
		round = a.plan(round[:0], readsMax)
		pool.For(len(round), func(i int) {
			s := round[i]
			s.value, s.children, s.err = w.Read(s.key, &s.budget)
		})
		for _, s := range round {
			a.record(s, w.DepthFirst)
		}
		clear(round)
		for a.first != nil && a.first.isRead {
			s := a.first
			if err := w.Visit(s.key, s.value, s.err); err != nil {
				return err
			}
			a.insert(a.last, s.children)
			a.first = s.next
			a.held -= s.bytes()
		}
	}
	return nil
}

// insert adds nodes after a step, or to the empty list if that step is nil.
func (a *agenda[K, V]) insert(after *step[K, V], keys []K) {
	if len(keys) == 0 {
		return
	}
	s := &step[K, V]{key: keys[0], siblings: keys[1:]}
	if after == nil {
		a.first = s
	} else {
		s.next, after.next = after.next, s
	}
	if after == a.last {
		a.last = s
	}
}

// plan appends the unread nodes that fit into the window. The first node always fits, so that the walk goes on.
func (a *agenda[K, V]) plan(round []*step[K, V], readsMax int) []*step[K, V] {
	window, unheld := int64(windowBytes), heldBytesMax-a.held
	for s := a.first; s != nil && window > 0 && len(round) < readsMax; s = s.next {
		if s.isRead {
			window -= s.bytes()
			continue
		}
		if s != a.first && s.bytes() > min(window, unheld) {
			break
		}
		window -= s.bytes()
		unheld -= s.bytes()
		wasPostponed := s.budget.bytes > 0
		s.budget.free, s.budget.isGranted = &a.free, s == a.first || wasPostponed
		a.insert(s, s.siblings)
		s.siblings = nil
		round = append(round, s)
	}
	a.free.Store(min(window, unheld))
	return round
}

// record notes the result of a read.
func (a *agenda[K, V]) record(s *step[K, V], depthFirst bool) {
	if errors.Is(s.err, errPostponed) {
		var none V
		s.value, s.children = none, nil
		return
	}
	s.isRead = true
	a.held += s.bytes()
	if depthFirst {
		a.insert(s, s.children)
		s.children = nil
	}
}
