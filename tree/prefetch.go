package tree

import (
	"hash/maphash"

	"github.com/zabkeeper/zabkeeper/wire"
)

// Most of a large tree is outside the CPU caches. A transaction that looks up its node has three cache misses: the
// index entry, the node and its text. Prefetch loads each of the three for several transactions at once, so that their
// misses overlap.
const (
	// PrefetchMax is the number of transactions that Prefetch handles together.
	PrefetchMax = 32
	// prefetchNodesMin is the smallest number of nodes for which prefetching pays off.
	prefetchNodesMin = 8 << 10
)

// Prefetch loads into the CPU caches the nodes that the next transactions will access. It takes at most PrefetchMax
// encoded transactions. It changes nothing, and skips transactions that it cannot decode.
func (t *Tree) Prefetch(transactions [][]byte) {
	if t.nodes.len() >= prefetchNodesMin && len(transactions) > 1 {
		t.prefetch(transactions)
	}
}

func (t *Tree) prefetch(transactions [][]byte) {
	var hashes [PrefetchMax]uint64
	var nodes [PrefetchMax]*znode
	n := 0
	for _, b := range transactions {
		if path := transactionPath(b); len(path) > 0 {
			hashes[n] = maphash.Bytes(t.nodes.seed, path)
			n++
		}
	}
	sum := uint64(0)
	// Touch all index entries before searching, because each search would otherwise wait for its own cache miss.
	for _, h := range hashes[:n] {
		sum += t.nodes.touch(h)
	}
	found := 0
	for _, h := range hashes[:n] {
		if node := t.nodes.probableNode(h); node != nil {
			nodes[found] = node
			found++
		}
	}
	for _, node := range nodes[:found] {
		sum += uint64(node.czxid) + uint64(node.kind) // a node can be in two cache lines
	}
	for _, node := range nodes[:found] {
		sum += uint64(node.name()[0])
		if data := node.data(); len(data) > 0 {
			sum += uint64(data[len(data)/2]) + uint64(data[len(data)-1])
		}
	}
	t.prefetched += sum
}

// transactionPath returns the path of an encoded transaction; nil if it has none or is a multi.
func transactionPath(b []byte) []byte {
	var txn Transaction
	if DecodeTransaction(b, &txn) != nil || txn.Op == OpMulti {
		return nil
	}
	r := wire.NewReader(txn.Body)
	return r.Buffer()
}
