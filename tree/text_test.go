package tree

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestShrinkingDataFreesMemory: data that become shorter little by little do not keep the memory of the longest ones.
func TestShrinkingDataFreesMemory(t *testing.T) {
	tr, res := New(), &Result{}
	txn := Transaction{Op: OpCreate, TimeMs: 1, Body: createBody("/n", strings.Repeat("x", 100*sharedTextMax), 0, openACL)}
	tr.Apply(1, &txn, nil, nil, res)
	for size := 80 * sharedTextMax; size > sharedTextMax/2; size -= size / 4 {
		txn = Transaction{Op: OpSetData, TimeMs: 2, Body: setBody("/n", strings.Repeat("y", size), -1)}
		tr.Apply(2, &txn, nil, nil, res)
	}
	if n := tr.node([]byte("/n")); n.text == ownText {
		t.Errorf("%d bytes still have the memory of the first data", n.dataBytes())
	}
}

// TestNodesKeepTheirTexts gives the nodes of a few blocks new data of any length, and new revisions. Each node must keep its own, also after
// its neighbours have moved, and the unused memory must stay small.
func TestNodesKeepTheirTexts(t *testing.T) {
	type content struct {
		name string
		data []byte
		revision
	}
	for seed := range uint64(10) {
		r := rand.New(rand.NewPCG(seed, 4))
		var store nodeStore
		want := map[*znode]content{}
		var nodes []*znode
		data := func() []byte {
			if r.IntN(10) == 0 {
				return nil
			}
			return bytes.Repeat([]byte{byte(r.IntN(256))}, r.IntN([]int{1, 50, 200, 2 * sharedTextMax}[r.IntN(4)]))
		}
		for step := range 20_000 {
			rev := revision{zxid.Zxid(step), int64(r.IntN(9)), int32(r.IntN(3))}
			if len(nodes) < 2*blockNodes && r.IntN(3) == 0 {
				n := store.allocate()
				n.czxid = zxid.Zxid(step)
				c := content{strings.Repeat("n", 1+r.IntN(20)), data(), rev}
				setText(n, c.revision, c.name, c.data)
				nodes, want[n] = append(nodes, n), c
				continue
			}
			if len(nodes) == 0 {
				continue
			}
			i := r.IntN(len(nodes))
			n := nodes[i]
			c := want[n]
			switch r.IntN(8) {
			case 0:
				store.free(n)
				delete(want, n)
				nodes[i] = nodes[len(nodes)-1]
				nodes = nodes[:len(nodes)-1]
				continue
			case 1, 2:
				c.revision = rev
				n.revise(rev)
			default:
				c.data = data()
				setText(n, n.revision(), n.name(), c.data)
			}
			want[n] = c
		}
		for n, c := range want {
			if n.name() != c.name || !bytes.Equal(n.data(), c.data) || (n.data() == nil) != (c.data == nil) || n.revision() != c.revision {
				t.Fatalf("seed %d: got %q with %d bytes and %v, want %q with %d and %v", seed, n.name(), n.dataBytes(), n.revision(),
					c.name, len(c.data), c.revision)
			}
		}
		for _, b := range store.blocks {
			used, count := 0, 0
			for i := range b.nodes {
				if bytes := b.nodes[i].sharedBytes(); bytes > 0 {
					used, count = used+bytes, count+1
				}
			}
			if limit := used / max(count, 1) * blockNodes * 3 / 2; int(b.textSize) > limit {
				t.Errorf("seed %d: a block has %d bytes for %d texts of %d bytes, want at most %d", seed, b.textSize, count, used, limit)
			}
		}
	}
}

// TestTextsOfFreedNodes: a few nodes that remain must not keep the memory of all texts.
func TestTextsOfFreedNodes(t *testing.T) {
	var store nodeStore
	var nodes []*znode
	data := bytes.Repeat([]byte("x"), 900)
	for range 3 * blockNodes {
		n := store.allocate()
		setText(n, n.initialRevision(), "name", data)
		nodes = append(nodes, n)
	}
	for i, n := range nodes {
		if i%100 != 0 {
			store.free(n)
			store.reclaim()
		}
	}
	kept := 0
	for _, b := range store.blocks {
		kept += int(b.textSize)
	}
	if limit := len(nodes) * len(data) / 4; kept > limit {
		t.Errorf("%d bytes are kept for 1/100 of the nodes, want at most %d", kept, limit)
	}
	for i := 0; i < len(nodes); i += 100 {
		if n := nodes[i]; n.name() != "name" || !bytes.Equal(n.data(), data) {
			t.Fatalf("node %d has %q with %d bytes", i, n.name(), n.dataBytes())
		}
	}
}

// TestUpdatesReserveNoSpaceForNewNodes: a restore leaves blocks of large nodes half empty.
func TestUpdatesReserveNoSpaceForNewNodes(t *testing.T) {
	var store nodeStore
	data := bytes.Repeat([]byte("x"), 900)
	var n *znode
	for range blockNodes / 2 {
		n = store.allocate()
		setText(n, n.initialRevision(), "name", data)
	}
	b := n.block()
	b.repack(0, textDemand{})
	before := b.textSize
	for version := range int32(100) {
		setText(n, revision{version: version + 1}, "name", data)
	}
	if b.textSize > before+before/4 {
		t.Errorf("changes of the same size have raised the block's memory from %d to %d bytes", before, b.textSize)
	}
}

func TestFillingEmptyNodesCopiesRarely(t *testing.T) {
	var store nodeStore
	var nodes []*znode
	for range blockNodes {
		n := store.allocate()
		setText(n, n.initialRevision(), "name", nil)
		nodes = append(nodes, n)
	}
	data, b, copied := bytes.Repeat([]byte("x"), 900), nodes[0].block(), 0
	for _, n := range nodes {
		old := b.text
		if setText(n, n.initialRevision(), "name", data); b.text != old {
			copied += int(b.textUsed)
		}
	}
	if copied > 6*len(nodes)*len(data) {
		t.Errorf("%d bytes were copied to store %d", copied, len(nodes)*len(data))
	}
}
