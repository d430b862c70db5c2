package clients

import (
	"bytes"
	"maps"
	"slices"
	"sync"

	"github.com/zabkeeper/zabkeeper/node/latency"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Namespaces counts only the first namespacesMax children of the root node that clients use, and none with a very long
// name.
const (
	namespacesMax     = 256
	namespaceBytesMax = 256
)

// Namespace says how much clients do below one child of the root node.
type Namespace struct {
	Name          string
	Read, Written latency.NumberSum // bytes of paths and data
	QuotaExceeded uint64
}

// Namespaces holds all Namespaces. Its lock may be taken while any other is held.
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

// change calls do with the namespace of this name, unless there are too many.
func (n *Namespaces) change(name string, do func(*Namespace)) {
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

func (n *Namespaces) exceeded(path []byte) {
	n.change(string(namespaceOf(path)), func(namespace *Namespace) { namespace.QuotaExceeded++ })
}

// namespaceOf returns the first component of a path, or nothing if it is too long.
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

// tally collects sizes of requests, which usually have the same namespace, so that most need no lock.
type tally struct {
	name       string            // the namespace of the latest requests
	sum        latency.NumberSum // their sizes, since the last flush
	namespaces *Namespaces
	selectSum  func(*Namespace) *latency.NumberSum // selects the sum that flush adds to: reads or writes
}

func (t *tally) add(path []byte, size int) {
	if name := namespaceOf(path); string(name) != t.name {
		t.flush()
		t.name = string(name)
	}
	t.sum.Add(len(path) + size)
}

func (t *tally) flush() {
	if t.sum.Count > 0 {
		t.namespaces.change(t.name, func(n *Namespace) { t.selectSum(n).Merge(t.sum) })
		t.sum = latency.NumberSum{}
	}
}

func bytesRead(n *Namespace) *latency.NumberSum    { return &n.Read }
func bytesWritten(n *Namespace) *latency.NumberSum { return &n.Written }

// Written implements replica.Sink.
func (s *Service) Written(txn *tree.Transaction, res *tree.Result) {
	if txn.Op == tree.OpMirror { // a copy sets Stats as it likes
		s.replies.Clear()
	}
	if txn.Op != tree.OpMulti {
		s.writtenBytes.add(res.Target, res.DataBytes)
		return
	}
	for step := range txn.Steps {
		switch step.Op {
		case wire.OpCheck, wire.OpCheckNotExists, wire.OpCheckCzxid:
		default:
			s.writtenBytes.add(step.Path, len(step.Data))
		}
	}
}
