package tree

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/wire"
)

// costlyTree returns a tree that makes small requests expensive: it has an ACL with many networks,
// long paths, wide and deep subtrees, and a quota with a long text.
func costlyTree(t testing.TB) *fixture {
	f := newFixture(t)
	var networks []wire.ACL
	for i := range ACLEntriesMax {
		networks = append(networks, wire.ACL{Perms: wire.PermRead,
			ID: wire.ID{Scheme: "ip", ID: fmt.Sprintf("10.0.%d.%d", i>>8, i&255)}})
	}
	f.apply(OpCreate, createBody("/guarded", "", 0, wire.NewACLs(networks...)))
	f.mustCreate("/wide", "", 0)
	for i := range 3000 {
		f.mustCreate(fmt.Sprintf("/wide/%04d", i), "", 0)
	}
	f.createParents("/deep"+strings.Repeat("/d", 1000), 0)
	f.createParents("/zookeeper/quota/wide/zookeeper_limits", 0)
	f.set("/zookeeper/quota/wide/zookeeper_limits", strings.Repeat("x,", 100_000), -1)
	f.settings = SettingEnforceQuota
	for i := range 200 {
		f.ids = append(f.ids, Identity{"ip", fmt.Sprintf("192.168.0.%d", i)})
	}
	f.ids = append(f.ids, Identity{"ip", "10.0.0.1"})
	return f
}

// costlyOperation returns an operation that succeeds on a costlyTree, and how many znodes it
// creates. The name must be unique.
func costlyOperation(r *rand.Rand, name string) (op subOp, created int) {
	deep := "/deep" + strings.Repeat("/d", 1+r.IntN(1000))
	switch n := r.IntN(1000); {
	case n == 0:
		return subOp{wire.OpCheck, pathVersion("/guarded", -1)}, 0
	case n < 20:
		return subOp{wire.OpCreate, createBody("/wide/"+name, "x", 0, openACL)}, 1
	case n < 200:
		return subOp{wire.OpSetData, setBody(deep, strings.Repeat("x", r.IntN(2000)), -1)}, 0
	case n < 300:
		parents := r.IntN(300)
		return subOp{wire.OpCreateParents, createParentsBody("/"+name+strings.Repeat("/p", parents), "", 0)},
			1 + parents
	case n < 600:
		return subOp{wire.OpCheckNotExists, pathRecord("/none")}, 0
	}
	return subOp{wire.OpCreate, createBody(deep+"/"+name, "", 0, openACL)}, 1
}

// No transaction of up to 1 MB costs more than its budget plus one operation. A transaction that
// exceeds its budget changes nothing.
func TestNoTransactionExceedsItsBudget(t *testing.T) {
	longtests.SkipUnderRace(t)
	const operationMax = 1 + 201*(1+ACLEntriesMax) // cost of the most expensive costlyOperation
	r := rand.New(rand.NewPCG(1, 2))
	f := costlyTree(t)
	refused, rounds := 0, 40
	for round := range rounds {
		var body []byte
		size, created := r.IntN(1<<(12+r.IntN(9))), 0
		for i := 0; len(body) <= size; i++ {
			op, n := costlyOperation(r, fmt.Sprintf("%d-%d", round, i))
			body = append(wire.AppendMultiOp(body, op.op), op.body...)
			created += n
		}
		before := f.tree.Digest()
		f.apply(OpMulti, wire.AppendMultiEnd(body))
		if f.res.Cost > TransactionCostMax+operationMax {
			t.Errorf("a multi of %d bytes costs %d", size, f.res.Cost)
		}
		if !f.res.MultiFailed {
			if f.res.Cost < created*costOfChange {
				t.Errorf("%d znodes were created for a cost of %d", created, f.res.Cost)
			}
			continue
		}
		refused++
		for _, op := range f.res.Multi {
			if op.Err != wire.OK && op.Err != wire.ErrLimitExceeded && op.Err != wire.ErrRuntimeInconsistency {
				t.Fatalf("a multi failed with %v", op.Err)
			}
		}
		if f.tree.Digest() != before {
			t.Error("a multi that exceeded its budget changed the tree")
		}
	}
	if refused == 0 || refused == rounds {
		t.Errorf("%d of %d were refused: the test covers only one of the two cases", refused, rounds)
	}
}

func TestACLChecksCountTowardTheBudget(t *testing.T) {
	f := costlyTree(t)
	checks := make([]subOp, 100)
	for i := range checks {
		checks[i] = subOp{wire.OpCheck, pathVersion("/guarded", -1)}
	}
	f.apply(OpMulti, multiBody(checks...))
	if !f.res.MultiFailed || f.res.Multi[1].Err != wire.OK || f.res.Multi[2].Err != wire.ErrLimitExceeded ||
		f.res.Cost > 2*TransactionCostMax {
		t.Errorf("cost %d, %+v", f.res.Cost, f.res.Multi[:3])
	}
}

func TestLongPathsCostMore(t *testing.T) {
	f := newFixture(t)
	f.createParents("/short", 0)
	short := f.res.Cost
	f.createParents(strings.Repeat("/d", 900), 0)
	if parents := f.res.Cost; short != 6 || parents < 2*899*short {
		t.Errorf("a znode costs %d, with 899 parents %d", short, parents)
	}
}

func TestEphemeralsOfASessionFitIntoOneTransaction(t *testing.T) {
	f := newFixture(t)
	const limit = TransactionCostMax / costOfChange
	for i := range limit {
		f.mustCreate(fmt.Sprintf("/e%05d", i), "", wire.FlagEphemeral)
	}
	if code := f.create("/more", "", wire.FlagEphemeral); code != wire.ErrLimitExceeded {
		t.Errorf("ephemeral znode %d: %v", limit+1, code)
	}
	f.mustCreate("/persistent", "", 0)
	f.delete("/e00000", -1)
	f.mustCreate("/again", "", wire.FlagEphemeral)
	if code := f.apply(OpCloseSession, nil); code != wire.OK || f.tree.EphemeralCount() != 0 ||
		f.res.Cost > TransactionCostMax+1 {
		t.Errorf("close: %v, %d ephemerals left, cost %d", code, f.tree.EphemeralCount(), f.res.Cost)
	}
}

func TestDeleteRecursiveReachesItsLimitDespiteACLs(t *testing.T) {
	f := newFixture(t)
	f.ids = []Identity{{"ip", "10.0.0.1"}, {"digest", "u:h"}}
	own := wire.NewACLs(wire.ACL{Perms: wire.PermAll, ID: wire.ID{Scheme: "digest", ID: "u:h"}})
	f.apply(OpCreate, createBody("/top", "", 0, own))
	for i := range wire.DeleteLimitMax - 1 {
		f.apply(OpCreate, createBody("/top/"+sequenceName(i), "", 0, own))
	}
	if code := f.apply(OpDeleteRecursive, deleteRecursiveBody("/top", -1, wire.DeleteLimitMax)); code != wire.OK ||
		f.tree.NodeCount() != 4 {
		t.Errorf("%v, %d znodes left", code, f.tree.NodeCount())
	}
}

func TestACLEntriesAreBounded(t *testing.T) {
	f := newFixture(t)
	list := func(n int) wire.ACLs {
		var entries []wire.ACL
		for i := range n {
			entries = append(entries, wire.ACL{Perms: wire.Perms(i + 1), ID: wire.ID{Scheme: "auth"}})
		}
		return wire.NewACLs(entries...)
	}
	f.ids = []Identity{{"digest", "a:b"}}
	for i, test := range []struct {
		entries, identities int
		want                wire.ErrorCode
	}{{ACLEntriesMax, 1, wire.OK}, {ACLEntriesMax + 1, 1, wire.ErrInvalidACL}, {ACLEntriesMax / 2, 2, wire.OK},
		{ACLEntriesMax/2 + 1, 2, wire.ErrInvalidACL}} {
		f.ids = []Identity{{"digest", "a:b"}, {"digest", "c:d"}}[:test.identities]
		path := fmt.Sprintf("/n%d", i)
		if got := f.apply(OpCreate, createBody(path, "", 0, list(test.entries))); got != test.want {
			t.Errorf("%d entries for %d identities: got %v, want %v", test.entries, test.identities, got, test.want)
		}
		f.create(path, "", 0)
		if got := CheckForm(wire.OpCreate, createBody(path, "", 0, list(test.entries)), NewIdentities(f.ids),
			0); (got == wire.OK) != (test.entries <= ACLEntriesMax) {
			t.Errorf("the form of %d entries: got %v", test.entries, got)
		}
		if got := f.setACL(path, list(test.entries), -1); got != test.want {
			t.Errorf("setACL with %d entries for %d identities: got %v, want %v", test.entries, test.identities, got, test.want)
		}
	}
}

func TestReadsAreBounded(t *testing.T) {
	longtests.SkipUnderRace(t)
	f := newFixture(t)
	f.mustCreate("/wide", "", 0)
	for i := range ReadCostMax + 1 { // queues become as long, and ZooKeeper lists them
		f.mustCreate("/wide/"+sequenceName(i), "", 0)
	}
	f.mustCreate("/large", strings.Repeat("x", 1<<20), 0)
	f.mustCreate("/long", "", 0)
	for i := range 16 {
		f.mustCreate("/long/"+sequenceName(i)+strings.Repeat("x", 1<<20), "", 0)
	}
	large := func(n int) (ops []subOp) {
		for range n {
			ops = append(ops, subOp{wire.OpGetData, watchRecord("/large")})
		}
		return ops
	}
	read := func(op wire.OpCode, body []byte, limit int, want wire.ErrorCode) {
		t.Helper()
		who := f.reader()
		who.ReplyBytesMax = limit
		dst, res := f.tree.Read(op, body, who, []byte("head"))
		if res.Err != want || want != wire.OK && (len(dst) != 4 || res.Watch != WatchNone) {
			t.Errorf("%v: got %v, watch %d, %d bytes; want %v", op, res.Err, res.Watch, len(dst), want)
		}
	}
	read(wire.OpGetChildren, watchRecord("/wide"), 0, wire.OK)
	read(wire.OpGetChildren2, watchRecord("/wide"), 0, wire.OK)
	read(wire.OpGetChildren, watchRecord("/long"), 0, wire.ErrMarshalling)
	read(wire.OpGetChildren2, watchRecord("/long"), 1<<30, wire.ErrReplyTooLarge)
	read(wire.OpMultiRead, multiBody(large(15)...), 0, wire.OK)
	read(wire.OpMultiRead, multiBody(large(17)...), 0, wire.ErrMarshalling)
	read(wire.OpGetAllChildrenNumber, pathRecord("/wide"), 0, wire.OK)
	if _, res := f.tree.Read(wire.OpGetAllChildrenNumber, pathRecord("/wide"), f.reader(), nil); res.Cost > 5 {
		t.Errorf("counting descendants costs %d", res.Cost)
	}
}

// A page that would cost too much ends early and reports that there is more.
func TestPageWithCostlyACLEndsEarly(t *testing.T) {
	f := costlyTree(t)
	f.settings = 0
	guarded := f.tree.acls.byID[f.tree.nodes.find("/guarded").acl]
	acl := wire.NewReader([]byte(guarded.raw))
	list := acl.ACLs()
	f.mustCreate("/page", "", 0)
	for i := range 5 {
		f.apply(OpCreate, createBody("/page/"+sequenceName(i), "", 0, list))
	}
	var names int
	req := wire.ListPageRequest{Path: []byte("/page"), Flags: wire.PageStats}
	for more := true; more; {
		page, code := f.page(&req)
		if code != wire.OK || page.Entries.Len() == 0 || page.Entries.Len() == 5 {
			t.Fatalf("%v, %d entries", code, page.Entries.Len())
		}
		for e := range page.Entries.All {
			names, req.After = names+1, bytes.Clone(e.Name)
		}
		more = page.More
	}
	if names != 5 {
		t.Errorf("%d of 5 names", names)
	}
}
