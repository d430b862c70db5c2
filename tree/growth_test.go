package tree

import (
	"fmt"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestGrowth(t *testing.T) {
	f := newFixture(t)
	f.mustCreate("/a", "0123456789", 0)
	f.mustCreate("/a/b", "", 0)
	own := wire.NewACLs(wire.WorldAnyone(wire.PermAll &^ wire.PermDelete))
	deep := wire.CreateRequest{Path: []byte(strings.Repeat("/p", 900)), ACL: openACL}
	for _, test := range []struct {
		name string
		op   Op
		body []byte
		kind func(Growth) int64 // nil if nothing grows
	}{
		{"same length", OpSetData, setBody("/a", "9876543210", -1), nil},
		{"existing znode", OpCreate, createBody("/a", "", 0, own), nil},
		{"longer", OpSetData, setBody("/a", strings.Repeat("x", 900), -1), func(g Growth) int64 { return g.Ordinary }},
		{"sequential", OpCreate, createBody("/a/b", "x", wire.FlagPersistentSequential, openACL), func(g Growth) int64 { return g.Ordinary }},
		{"parents", OpCreateParents, deep.AppendTTL(nil), func(g Growth) int64 { return g.Small }},
		{"ephemeral", OpMulti, multiBody(subOp{wire.OpCreate, createBody("/a/e", "x", wire.FlagEphemeral, openACL)}),
			func(g Growth) int64 { return g.Ephemeral }},
		{"quota", OpCreate, createBody("/zookeeper/quota/a", strings.Repeat("x", 900), 0, openACL), func(g Growth) int64 { return g.System }},
		{"ACL", OpSetACL, (&wire.SetACLRequest{Path: []byte("/a/b"), ACL: own, Version: -1}).Append(nil), func(g Growth) int64 { return g.Access }},
		{"clean-up", OpMulti, multiBody(subOp{wire.OpSetData, setBody("/a", "", -1)}, subOp{wire.OpDelete, pathVersion("/a/b", -1)}), nil},
	} {
		txn := f.transaction(test.op, test.body)
		g, upperBound := f.tree.Growth(&txn), GrowthMax(AppendTransaction(nil, &txn))
		f.apply(test.op, test.body)
		switch grown := f.res.Grown; {
		case test.kind == nil:
			if g.Total() != 0 || grown > 0 {
				t.Errorf("%s: estimated %+v, and the tree grew by %d", test.name, g, grown)
			}
		case test.kind(g) != g.Total() || g.Total() < grown*9/10 || g.Total() > 2*grown || g.Total() > upperBound:
			t.Errorf("%s: estimated %+v and at most %d, and the tree grew by %d", test.name, g, upperBound, grown)
		}
	}
}

func TestOnlyLargeWatchersAreRefused(t *testing.T) {
	const limit = 100_000
	r := NewWatchRegistry()
	fill := func(id WatcherID) (count int) {
		for ; r.Admits(id, WatchData, fmt.Appendf(nil, "/%d/%d", id, count), limit); count++ {
			r.Add(id, WatchData, fmt.Appendf(nil, "/%d/%d", id, count))
		}
		return count
	}
	leaked := fill(1)
	if r.Bytes() > limit || r.Bytes() < limit*9/10 {
		t.Errorf("one client took %d bytes of %d", r.Bytes(), limit)
	}
	if !r.Admits(1, WatchData, []byte("/1/0"), limit) {
		t.Error("a client may not repeat a watch that it has")
	}
	if other := fill(2); other < leaked/3 || other > leaked*2/3 {
		t.Errorf("another client got %d watches, and the first one %d", other, leaked)
	}
}

func TestExceededQuotasAreReported(t *testing.T) {
	for _, limits := range []string{"count=2,bytes=-1", "count=-1,bytes=3", "count=-1,bytes=-1=;countHardLimit=2"} {
		f := newFixture(t)
		f.mustCreate("/a", "", 0)
		f.mustCreate("/zookeeper/quota/a", "", 0)
		f.mustCreate("/zookeeper/quota/a/zookeeper_limits", limits, 0)
		for i, want := range []string{"", "/a", "/a"} {
			if f.mustCreate(fmt.Sprint("/a/", i), "xx", 0); f.res.OverQuota != want {
				t.Errorf("%s: child %d exceeds the quota of %q, want %q", limits, i, f.res.OverQuota, want)
			}
		}
		if f.delete("/a/0", -1); f.res.OverQuota != "" {
			t.Errorf("%s: a deletion exceeds the quota", limits)
		}
	}
}

func TestRepackingHasABudget(t *testing.T) {
	const blocks = 12
	f := newFixture(t)
	value, longer := strings.Repeat("x", 900), strings.Repeat("y", 950)
	for i := range blocks * blockNodes {
		f.mustCreate(fmt.Sprint("/", i), value, 0)
	}
	for _, b := range f.tree.nodes.blocks {
		b.textSize = b.textUsed // as after a restart
	}
	var sets []subOp
	for i := range blocks {
		sets = append(sets, subOp{wire.OpSetData, setBody(fmt.Sprint("/", i*blockNodes), longer, -1)})
	}
	f.apply(OpMulti, multiBody(sets...))
	if spent := f.tree.Repacked(); f.res.Failed() || spent == 0 || spent > 2*repackCostMax {
		t.Errorf("repacking cost %d; failed: %t", spent, f.res.Failed())
	}
	for i := range blocks {
		if data, _, _ := f.get(fmt.Sprint("/", i*blockNodes)); data != longer {
			t.Errorf("znode %d has %q", i*blockNodes, data)
		}
	}
	if fullDigest(f.tree) != f.tree.digest {
		t.Error("the digest is wrong")
	}
}
