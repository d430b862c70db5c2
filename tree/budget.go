package tree

import (
	"math"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Budgets bound how long one transaction or one read can keep a server busy. The cost is one unit
// for each znode visited and for each identity or ACL entry compared, which takes 0.05 to 0.2 µs.
// It depends only on the state and the transaction, so all servers refuse the same transactions.
const (
	// TransactionCostMax limits the cost of a transaction, and is checked before each of its operations. Closing a
	// session never exceeds it, because the limit on a session's ephemeral znodes is low enough.
	TransactionCostMax = 250_000
	// ReadCostMax and ReadBytesMax bound one read, unless its Reader raises them.
	ReadCostMax  = 250_000
	ReadBytesMax = 16 << 20
	// KeeperReadBytesMax replaces ReadBytesMax for ClickHouse, which reads all entries of a table's queue at once if
	// the server supports multiRead.
	KeeperReadBytesMax = 48 << 20
	// ACLEntriesMax bounds one ACL.
	ACLEntriesMax = 1000

	costOfChange      = 5   // the cost of creating or removing a znode
	quotaBytesPerUnit = 32  // parsing this many bytes of a quota's limits costs one unit
	usualPathBytes    = 256 // only longer paths cost extra
)

// pathCost is the surcharge for a long path. A node can have thousands of ancestors, and a change
// updates each of them and looks for watchers on them.
func pathCost(pathBytes int) int { return max(0, pathBytes-usualPathBytes) >> 5 }

// changeCost is the cost of creating or removing a znode, whose bytes are all hashed.
func changeCost(pathBytes, dataBytes int) int {
	return costOfChange + pathCost(pathBytes) + dataBytes>>10
}

func (n *znode) changeCost() int { return changeCost(n.pathLen(), n.dataBytes()) }

// allowed reports whether the client has one of the wanted permissions on n.
func (t *Tree) allowed(c *change, n *znode, want wire.Perms) bool {
	ok, cost := t.acls.byID[n.acl].allows(want, c.ids, c.settings)
	c.cost += cost
	return ok
}

// exhausted reports whether a transaction has used up its budget.
func (c *change) exhausted() bool { return c.cost > TransactionCostMax && !c.rules.Unbounded }

// aclEntriesMax returns how many entries an ACL may have in this transaction.
func (c *change) aclEntriesMax() int {
	if c.rules.Unbounded {
		return math.MaxInt32
	}
	return ACLEntriesMax
}
