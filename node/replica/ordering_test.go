package replica

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// loneLeader is a leader without followers. The test controls its disk.
type loneLeader struct {
	answerCost int // of each reply
	*Replica
	now     clock.Millis
	disk    []zab.PersistOp // not completed yet
	applied []string        // paths, in order
	failed  []uint64        // requests
}

// emptyReplica returns server 1 of a new cluster.
func emptyReplica(counterLimit uint32, table ...zab.Member) *Replica {
	return New(Options{ElectionTiming: election.DefaultTiming(), ExpiryGranule: 50, Random: rand.New(rand.NewPCG(1, 2)),
		Zab: zab.Options{Self: 1, Incarnation: zab.Incarnation{1}, Table: table, Timing: zab.DefaultTiming(),
			HistoryBytes: zab.DefaultHistoryBytes, WindowBytes: zab.DefaultWindowBytes, WindowRecords: zab.DefaultWindowRecords,
			CounterLimit: counterLimit}}, zab.Recovered{}, NewState())
}

func newLoneLeader(t interface{ Fatal(...any) }, counterLimit uint32) *loneLeader {
	s := &loneLeader{Replica: emptyReplica(counterLimit, zab.Member{ID: 1, Voter: true})}
	for range 1000 {
		s.tick()
		s.completeWrites(len(s.disk))
		if s.Core().Serving() && len(s.disk) == 0 {
			return s
		}
	}
	t.Fatal("a lone server does not lead itself")
	return nil
}

func (s *loneLeader) tick() {
	s.now += 10
	s.Tick(s.now, int64(s.now))
	s.ready()
}

// ready returns the records of every new append as paths.
func (s *loneLeader) ready() (batches []string) {
	for {
		rd := s.Ready()
		for _, op := range rd.Persist {
			if op.Kind == zab.PersistAppend {
				batches = append(batches, paths(op.Records))
			}
		}
		s.disk = append(s.disk, rd.Persist...)
		if !rd.Apply {
			return batches
		}
		s.Apply(s)
	}
}

// completeWrites completes n disk operations.
func (s *loneLeader) completeWrites(n int) []string {
	for range n {
		op := s.disk[0]
		s.disk = s.disk[1:]
		s.core.Persisted(op.Seq)
	}
	return s.ready()
}

func (s *loneLeader) submit(path string) []string {
	s.Submit(createTransaction(1, path))
	return s.ready()
}

// A leader whose disk is stuck while the others still commit must limit the records that it orders to a
// follower's window.
func TestDiskQueueIsLimited(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	const size, count = 1 << 19, 40
	body := (&wire.CreateRequest{Path: []byte("/a"), Data: make([]byte, size), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}).Append(nil)
	for range count {
		leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, Origin: 1, Body: body}))
		leader.ready()
	}
	bytes := 0
	for _, op := range leader.disk {
		for _, r := range op.Records {
			bytes += len(r.Raw)
		}
	}
	if bytes > zab.DefaultWindowBytes+2*size {
		t.Errorf("%d bytes wait for the disk, want about %d", bytes, zab.DefaultWindowBytes)
	}
	for len(leader.disk) > 0 {
		leader.completeWrites(1)
	}
	if len(leader.applied)+len(leader.failed) != count {
		t.Errorf("%d of %d transactions were answered after the disk continued", len(leader.applied)+len(leader.failed), count)
	}
}

func createTransaction(origin zxid.ServerID, path string) []byte {
	body := (&wire.CreateRequest{Path: []byte(path), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll))}).Append(nil)
	return tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, Origin: origin, Body: body})
}

func paths(records []record.Record) string {
	var list []string
	for _, r := range records {
		if r.Kind == record.Transaction && lineage.EpochIDAssignedBy(r) == 0 {
			list = append(list, pathOf(r.Body()))
		}
	}
	return strings.Join(list, " ")
}

func pathOf(body []byte) string {
	var txn tree.Transaction
	if err := tree.DecodeTransaction(body, &txn); err != nil {
		return err.Error()
	}
	return createdPath(&txn)
}

func createdPath(txn *tree.Transaction) string {
	var q wire.CreateRequest
	r := wire.NewReader(txn.Body)
	q.Decode(&r)
	return string(q.Path)
}

func (s *loneLeader) WatchEvent(tree.WatcherID, *tree.Event) {}

func (s *loneLeader) Reply(request uint64, _ zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	if res.Failed() {
		s.failed = append(s.failed, request)
		return
	}
	s.applied = append(s.applied, createdPath(txn))
}

func (s *loneLeader) TakeReplyCost() int { return s.answerCost }

func (s *loneLeader) OnWriteApplied(*tree.Transaction, *tree.Result) {}

func (s *loneLeader) SessionClosed(*tree.Result) {}

func (s *loneLeader) SessionMoved(uint64, zxid.ServerID, uint64) {}

// TestWaitingTransactionsFormBatch: transactions do not wait for a single one in flight, but for more, and
// then they are ordered together.
func TestWaitingTransactionsFormBatch(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	for i, step := range []struct {
		do   func() []string
		want string
	}{
		{func() []string { return leader.submit("/a") }, "[/a]"},
		{func() []string { return leader.submit("/b") }, "[/b]"},
		{func() []string { return leader.submit("/c") }, "[]"},
		{func() []string { return leader.submit("/d") }, "[]"},
		{func() []string { leader.tick(); return nil }, "[]"}, // not on this disk yet
		{func() []string { return leader.submit("/e") }, "[]"},
		{func() []string { return leader.completeWrites(1) }, "[/c /d /e]"}, // of /a: /b is alone
		{func() []string { return leader.submit("/f") }, "[]"},
		{func() []string { return leader.completeWrites(1) }, "[]"}, // of /b
		{func() []string { return leader.completeWrites(1) }, "[/f]"},
		{func() []string { return leader.completeWrites(1) }, "[]"},
	} {
		if got := fmt.Sprint(step.do()); got != step.want {
			t.Fatalf("step %d: got the batches %s, want %s", i, got, step.want)
		}
	}
	if got := strings.Join(leader.applied, " "); got != "/a /b /c /d /e /f" {
		t.Errorf("applied %s", got)
	}
}

// TestWaitingTransactionsAreLimited: a megabyte of waiting transactions is ordered without waiting further.
func TestWaitingTransactionsAreLimited(t *testing.T) {
	s := newLoneLeader(t, zab.DefaultCounterLimit)
	s.submit("/a")
	s.submit("/b")
	long := strings.Repeat("x", 100_000)
	for i := range 10 {
		if got := s.submit(fmt.Sprintf("/%d%s", i, long)); len(got) > 0 {
			t.Fatalf("at %d kB: ordered", i*100)
		}
	}
	if got := s.submit("/last" + long); len(got) != 1 || strings.Count(got[0], "/") != 11 {
		t.Fatalf("%d batches, want one of 11", len(got))
	}
}

// TestDistantFollowers: a batch that the followers do not acknowledge within a tick delays no other once it
// is on the leader's own disk.
func TestDistantFollowers(t *testing.T) {
	cluster := newThreeReplicas(t)
	leader := cluster.server(zab.Leading)
	txn := createTransaction(zxid.ServerID(leader+1), "/a")
	cluster.drop = func(m *zab.Message) bool { return m.Kind == zab.Acknowledge }
	core := cluster.replicas[leader].Core()
	at := core.Last()
	for i, want := range []zxid.Zxid{at + 2, at + 3, at + 3, at + 3} { // the epoch's id comes first, and delays none
		cluster.replicas[leader].Submit(txn)
		cluster.settle()
		if core.Last() != want || core.Committed() != at {
			t.Fatalf("request %d: %v is ordered and %v committed, want %v and %v", i, core.Last(), core.Committed(), want, at)
		}
	}
	cluster.tick()
	if core.Last() != at+5 || core.Committed() != at {
		t.Fatalf("after a tick %v is ordered and %v committed, want %v and %v", core.Last(), core.Committed(), at+5, at)
	}
}

// TestTransactionsAreAppliedInOrderOfArrival: transactions are applied in order of arrival, and none is lost, whatever the disk does and
// however often an epoch runs out of numbers.
func TestTransactionsAreAppliedInOrderOfArrival(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		leader := newLoneLeader(t, rapid.Uint32Range(2, 9).Draw(t, "limit"))
		var want []string
		for range rapid.IntRange(1, 60).Draw(t, "steps") {
			switch rapid.IntRange(0, 3).Draw(t, "step") {
			case 0, 1:
				// Several transactions arrive before the replica is asked for its output.
				for range rapid.IntRange(1, 4).Draw(t, "requests") {
					path := fmt.Sprintf("/%d", len(want))
					want = append(want, path)
					leader.Submit(createTransaction(1, path))
					if len(leader.disk) > 0 && rapid.Bool().Draw(t, "written between") {
						op := leader.disk[0]
						leader.disk = leader.disk[1:]
						leader.core.Persisted(op.Seq)
					}
				}
				leader.ready()
			case 2:
				leader.completeWrites(rapid.IntRange(0, len(leader.disk)).Draw(t, "written"))
			case 3:
				leader.tick()
			}
		}
		for range 200 {
			leader.completeWrites(len(leader.disk))
		}
		if got := strings.Join(leader.applied, " "); got != strings.Join(want, " ") {
			t.Fatalf("applied %s, want %s", got, strings.Join(want, " "))
		}
	})
}

// A transaction that is too long for a record gets an error in order. It must not crash the leader.
func TestTooLongTransactionFails(t *testing.T) {
	s := newLoneLeader(t, zab.DefaultCounterLimit)
	for _, op := range []tree.Op{tree.OpMulti, tree.OpSetData, tree.OpCreate, tree.OpCreateSession, tree.OpDeleteRecursive} {
		s.failed = nil
		long := tree.AppendTransaction(nil, &tree.Transaction{Op: op, Origin: 1, Request: 7, Body: make([]byte, record.BodyMax)})
		forwarded := tree.Frame(tree.Frame(nil, long), []byte("nonsense"))
		tree.EachFramed(append(forwarded, 1, 2, 3), s.proposeOrQueue)
		s.ready()
		s.completeWrites(len(s.disk))
		if len(s.failed) != 1 || s.failed[0] != 7 {
			t.Errorf("operation %d: the requests %v failed, want 7", op, s.failed)
		}
	}
}

// TestApplyIsDividedIntoParts: the work of one call is limited, so that the clock and other servers need not
// wait. No transaction is lost or applied twice.
func TestApplyIsDividedIntoParts(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	leader.answerCost = applyCostMax / 4
	for i := range 20 {
		leader.Submit(createTransaction(1, fmt.Sprintf("/n%02d", i)))
	}
	for rd := leader.Ready(); len(rd.Persist) > 0; rd = leader.Ready() {
		for _, op := range rd.Persist {
			leader.core.Persisted(op.Seq)
		}
	}
	for calls, more := 0, true; more; calls++ {
		before := len(leader.applied)
		more = leader.Apply(leader)
		if n := len(leader.applied) - before; n > 4 || n == 0 && more {
			t.Fatalf("call %d applied %d transactions that each cost a quarter of the limit", calls, n)
		}
	}
	if len(leader.applied) != 20 {
		t.Errorf("%d of 20 transactions were applied", len(leader.applied))
	}
}
