package counters

import (
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/wire"
)

// operationKinds are the operations as ZooKeeper's metrics group them. The first entry takes what it does not count.
var operationKinds = [...]struct {
	name string
	ops  []wire.OpCode
}{
	{},
	{"add_watch", []wire.OpCode{wire.OpAddWatch}},
	{"check", []wire.OpCode{wire.OpCheck}},
	{"check_watches", []wire.OpCode{wire.OpCheckWatches}},
	{"close_session", []wire.OpCode{wire.OpCloseSession}},
	{"create", []wire.OpCode{wire.OpCreate, wire.OpCreate2, wire.OpCreateContainer, wire.OpCreateTTL, wire.OpCreateParents, wire.OpCreateIfNotExists}},
	{"create_session", []wire.OpCode{wire.OpCreateSession}},
	{"delete", []wire.OpCode{wire.OpDelete, wire.OpDeleteContainer, wire.OpDeleteRecursive, wire.OpRemoveRecursive, wire.OpTryRemove}},
	{"exists", []wire.OpCode{wire.OpExists}},
	{"get_acl", []wire.OpCode{wire.OpGetACL}},
	{"get_all_children_number", []wire.OpCode{wire.OpGetAllChildrenNumber}},
	{"get_children", []wire.OpCode{wire.OpGetChildren, wire.OpGetChildren2, wire.OpListPage, wire.OpFilteredList, wire.OpListWithData}},
	{"get_data", []wire.OpCode{wire.OpGetData}},
	{"get_ephemerals", []wire.OpCode{wire.OpGetEphemerals}},
	{"multi", []wire.OpCode{wire.OpMulti}},
	{"multi_read", []wire.OpCode{wire.OpMultiRead}},
	{"ping", []wire.OpCode{wire.OpPing}},
	{"reconfig", []wire.OpCode{wire.OpReconfig}},
	{"remove_watches", []wire.OpCode{wire.OpRemoveWatches}},
	{"set_acl", []wire.OpCode{wire.OpSetACL}},
	{"set_data", []wire.OpCode{wire.OpSetData}},
	{"set_watches", []wire.OpCode{wire.OpSetWatches, wire.OpSetWatches2}},
	{"sync", []wire.OpCode{wire.OpSync}},
	{"who_am_i", []wire.OpCode{wire.OpWhoAmI}},
}

// opOffset makes ZooKeeper's lowest code 0.
const opOffset = -wire.OpCloseSession

// kindOf has the index in operationKinds of each operation, at its code plus opOffset. A table keeps the cost of a request low.
var kindOf = func() (table []uint8) {
	for index, kind := range operationKinds {
		for _, op := range kind.ops {
			table = append(table, make([]uint8, max(0, int(op+opOffset)+1-len(table)))...)
			table[op+opOffset] = uint8(index)
		}
	}
	return table
}()

// Operations counts the requests of all connections by their operation.
type Operations struct {
	counts [len(operationKinds)]atomic.Uint64
}

// All yields each operation's name in ZooKeeper's metrics, and its count.
func (o *Operations) All(yield func(name string, count uint64) bool) {
	for i := 1; i < len(operationKinds); i++ {
		if !yield(operationKinds[i].name, o.counts[i].Load()) {
			return
		}
	}
}

// OperationTally counts the requests of one connection, so that a request writes to no shared memory.
type OperationTally struct {
	counts [len(operationKinds)]uint32
}

// Add counts a request. Any number may arrive as its operation.
func (t *OperationTally) Add(op wire.OpCode) {
	if at := uint(uint32(op + opOffset)); at < uint(len(kindOf)) {
		t.counts[kindOf[at]]++
	}
}

// Flush moves the counts to the shared ones.
func (t *OperationTally) Flush(into *Operations) {
	if *t == (OperationTally{}) {
		return
	}
	for i, n := range t.counts {
		if n > 0 {
			into.counts[i].Add(uint64(n))
		}
	}
	*t = OperationTally{}
}
