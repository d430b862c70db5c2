package counters

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/wire"
)

// These constants limit what the type Namespaces counts. Of the children of the root node, it counts at most
// namespacesMax at a time. It skips a child whose name is longer than namespaceBytesMax.
const (
	namespacesMax     = 256
	namespaceBytesMax = 256
)

// Namespace counts the traffic below one child of the root node.
type Namespace struct {
	Name          string
	Read, Written latency.NumberSum // bytes of paths and data
	QuotaExceeded uint64
}

// Namespaces holds the counters of every Namespace. Its lock may be taken while any other is held.
type Namespaces struct {
	mu   sync.Mutex
	list map[string]*Namespace
}

// List returns copies, sorted by name.
func (n *Namespaces) List() (list []Namespace) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(n.list)) {
		list = append(list, *n.list[name])
	}
	return list
}

// Retain removes the namespaces for which the function returns false. If such a name returns, its counters restart at 0.
func (n *Namespaces) Retain(exists func(name string) bool) {
	n.mu.Lock()
	defer n.mu.Unlock()
	maps.DeleteFunc(n.list, func(name string, _ *Namespace) bool { return !exists(name) })
}

// IsFull reports whether a further name would not be counted.
func (n *Namespaces) IsFull() bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return len(n.list) >= namespacesMax
}

// updateOrAdd calls the function with the namespace of this name. It does nothing if the namespace is new, and either its
// name is invalid or there are too many.
func (n *Namespaces) updateOrAdd(name string, do func(*Namespace)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	namespace := n.list[name]
	if namespace == nil {
		if name == "" || len(n.list) >= namespacesMax {
			return
		}
		// A multiRead succeeds with any bytes as a path, and Prometheus refuses all metrics if one label is not UTF-8.
		if wire.CheckPath("/"+name) != wire.OK {
			return
		}
		if n.list == nil {
			n.list = make(map[string]*Namespace)
		}
		namespace = &Namespace{Name: name}
		n.list[namespace.Name] = namespace
	}
	do(namespace)
}

// CountQuotaExceeded counts a write that a quota has refused.
func CountQuotaExceeded(n *Namespaces, path []byte) {
	n.updateOrAdd(string(namespaceOf(path)), func(namespace *Namespace) { namespace.QuotaExceeded++ })
}

// namespaceOf returns the first component of a path, or nil if that component is too long.
func namespaceOf(path []byte) []byte {
	if len(path) == 0 {
		return nil
	}
	name := path[1:]
	if end := bytes.IndexByte(name, '/'); end >= 0 {
		name = name[:end]
	}
	if len(name) > namespaceBytesMax {
		return nil
	}
	return name
}

// NamespaceTally adds up the sizes of requests locally while they stay in the same namespace, as they usually do. So most
// requests need no lock.
type NamespaceTally struct {
	name       string            // the namespace of the latest requests
	sum        latency.NumberSum // their sizes, since the last flush
	namespaces *Namespaces
	selectSum  func(*Namespace) *latency.NumberSum // selects the sum that Flush adds to: reads or writes
}

// NewReadTally returns a tally of reads.
func NewReadTally(n *Namespaces) NamespaceTally {
	return NamespaceTally{namespaces: n, selectSum: func(n *Namespace) *latency.NumberSum { return &n.Read }}
}

// NewWriteTally returns a tally of writes.
func NewWriteTally(n *Namespaces) NamespaceTally {
	return NamespaceTally{namespaces: n, selectSum: func(n *Namespace) *latency.NumberSum { return &n.Written }}
}

// Add counts a request for this many bytes of data.
func (t *NamespaceTally) Add(path []byte, size int) {
	if !t.containsPath(path) {
		if name := namespaceOf(path); string(name) != t.name {
			t.Flush()
			t.name = string(name)
		}
	}
	t.sum.Add(len(path) + size)
}

// containsPath reports whether the namespace of the latest requests contains the path. It is cheaper than namespaceOf,
// because it need not search for a slash.
func (t *NamespaceTally) containsPath(path []byte) bool {
	end := 1 + len(t.name)
	return end < len(path) && path[end] == '/' && string(path[1:end]) == t.name
}

// Flush passes the sum to the Namespaces.
func (t *NamespaceTally) Flush() {
	if t.sum.Count > 0 {
		t.namespaces.updateOrAdd(t.name, func(n *Namespace) { t.selectSum(n).Merge(t.sum) })
		t.sum = latency.NumberSum{}
	}
}
