package replica

import (
	"slices"
	"testing"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// testFollower is a follower with clients. The test plays its leader, server 2. Each connection has ten request numbers.
type testFollower struct {
	loneLeader
	t         *testing.T
	link      zab.LinkID
	last      record.Record
	sent      [][]byte // to the leader, since the last expect
	closed    []uint64 // connections
	abandoned []uint64 // requests
}

func newTestFollower(t *testing.T) *testFollower {
	follower := &testFollower{t: t, Replica: emptyReplica(zab.DefaultCounterLimit, zab.Member{ID: 1, Voter: true}, zab.Member{ID: 2, Voter: true})}
	follower.SetWaiters(follower)
	follower.Tick(1000, 1000)
	follower.core.Follow(2)
	follower.reconnect()
	return follower
}

func (o *testFollower) IsAwaited(txn *tree.Transaction) bool {
	return !slices.Contains(o.closed, txn.Request/10)
}

func (o *testFollower) AbandonWrite(txn *tree.Transaction) {
	o.closed, o.abandoned = append(o.closed, txn.Request/10), append(o.abandoned, txn.Request)
}

// step is a step of the event loop in which these writes arrive.
func (o *testFollower) step(requests ...uint64) {
	var framed []byte
	for _, n := range requests {
		framed = tree.AppendFramed(framed, &tree.Transaction{Op: tree.OpDelete, Origin: 1, Request: n})
	}
	o.SubmitWithRetry(framed)
	for more := true; more; {
		rd := o.Ready()
		for i := range rd.Send {
			if m := &rd.Send[i].M; m.Kind == TransactionRequest {
				tree.EachFramed(m.Payload, func(txn []byte) { o.sent = append(o.sent, txn) })
			}
		}
		for i := range rd.Persist {
			o.core.Persisted(rd.Persist[i].Seq)
		}
		if rd.Apply {
			o.Apply(o)
		}
		more = rd.Apply || len(rd.Persist) > 0
	}
}

// reconnect replaces the link, and brings the follower up to date.
func (o *testFollower) reconnect() {
	o.core.LinkDown(o.link)
	o.step()
	o.link++
	o.core.LinkUp(o.link, 2, zab.Incarnation{2})
	o.HandleMessage(o.link, &zab.Message{Kind: zab.NewEpoch, Epoch: 1})
	if o.step(); o.last.Zxid == 0 {
		o.propose(zxid.New(1, 0), record.Epoch, nil)
	}
	o.HandleMessage(o.link, &zab.Message{Kind: zab.Proposal, Epoch: 1, Prev: o.last.Zxid})
	o.HandleMessage(o.link, &zab.Message{Kind: zab.UpToDate, Epoch: 1, Zxid: o.last.Zxid})
	if o.step(); !o.core.Serving() {
		o.t.Fatal("the follower does not serve")
	}
}

func (o *testFollower) propose(z zxid.Zxid, kind record.Kind, body []byte) {
	prev := o.last.Zxid
	o.last = record.View(record.Append(nil, o.last.Chain, z, kind, body))
	o.HandleMessage(o.link, &zab.Message{Kind: zab.Proposal, Epoch: 1, Prev: prev, Commit: z, Runs: [][]byte{o.last.Raw}})
}

func (o *testFollower) commit(txns ...[]byte) {
	for _, txn := range txns {
		o.propose(o.last.Zxid+1, record.Transaction, txn)
	}
	o.step()
}

const barrierRequest = 0

// expect checks what the leader has got since the last call, and returns it.
func (o *testFollower) expect(want ...uint64) [][]byte {
	o.t.Helper()
	var got []uint64
	for _, encoded := range o.sent {
		var txn tree.Transaction
		if tree.DecodeTransaction(encoded, &txn) == nil && txn.IsBarrier() {
			txn.Request = barrierRequest
		}
		got = append(got, txn.Request)
	}
	if !slices.Equal(got, want) {
		o.t.Fatalf("the leader got requests %v, want %v (0 is a barrier)", got, want)
	}
	sent := o.sent
	o.sent = nil
	return sent
}

// After a reset link, writes may still be in the leader's queue. New ones must not overtake those that are not.
func TestResendWaitsForTheBarrier(t *testing.T) {
	follower := newTestFollower(t)
	follower.step(11, 12, 13)
	first := follower.expect(11, 12, 13)
	follower.reconnect()
	follower.step(14)
	barrier := follower.expect(barrierRequest)
	follower.commit(first[0])
	follower.expect()
	follower.commit(barrier...)
	follower.commit(follower.expect(12, 13, 14)...)
	follower.reconnect()
	follower.step(15)
	follower.expect(15) // nothing was in flight
}

// A barrier may be lost. If it is not, it says nothing about writes that were sent after it.
func TestEachInterruptionNeedsItsOwnBarrier(t *testing.T) {
	follower := newTestFollower(t)
	follower.step(11)
	first := follower.expect(11)
	follower.reconnect()
	earlier := follower.expect(barrierRequest)
	follower.commit(first...)
	follower.step(12)
	follower.expect(12)
	follower.reconnect()
	follower.expect(barrierRequest)
	follower.commit(earlier...)
	follower.expect()
	follower.reconnect()
	follower.commit(follower.expect(barrierRequest)...)
	follower.expect(12)
}

// A closed connection's last writes may reach the event loop after its earlier ones were dropped.
func TestClosedConnectionLeavesNoGap(t *testing.T) {
	follower := newTestFollower(t)
	follower.step(11, 21)
	follower.expect(11, 21)
	follower.reconnect()
	follower.closed = []uint64{1}
	follower.commit(follower.expect(barrierRequest)...)
	follower.closed = []uint64{1, 3}
	follower.step(12, 22, 31)
	follower.step(32, 23)
	follower.expect(21, 22, 23)
}

// A write that a snapshot has contained is never applied here. Its client must not wait for ever.
func TestSkippedWriteIsAbandoned(t *testing.T) {
	follower := newTestFollower(t)
	follower.step(11, 21)
	follower.commit(follower.expect(11, 21)[1])
	if !slices.Equal(follower.abandoned, []uint64{11}) {
		t.Errorf("requests %v are abandoned, want 11", follower.abandoned)
	}
}

// Under steady load the outbox is never empty.
func TestOutboxDoesNotGrow(t *testing.T) {
	follower := newTestFollower(t)
	follower.step(1)
	for n := uint64(1); n < 2000; n++ {
		sent := follower.expect(n)
		follower.step(n + 1)
		follower.commit(sent...)
	}
	if size, entries := cap(follower.outbox.framed), cap(follower.outbox.sentIndex); size > 1000 || entries > 100 {
		t.Errorf("%d bytes and %d entries for two writes in flight", size, entries)
	}
}

// Some clients hang up right after they have asked to close their session. Their locks must not stay until it expires.
func TestPauseDropsOnlyAbandonedAttaches(t *testing.T) {
	follower := newTestFollower(t)
	follower.closed = []uint64{1, 2}
	framed := tree.AppendFramed(nil, &tree.Transaction{Op: tree.OpAttachSession, Origin: 1, Request: 11})
	framed = tree.AppendFramed(framed, &tree.Transaction{Op: tree.OpDelete, Origin: 1, Request: 21})
	framed = tree.AppendFramed(framed, &tree.Transaction{Op: tree.OpCloseSession, Origin: 1, Request: 22})
	framed = tree.AppendFramed(framed, &tree.Transaction{Op: tree.OpAttachSession, Origin: 1, Request: 31})
	follower.Tick(follower.Replica.now+clock.PauseMax+1, 1000)
	follower.SubmitWithRetry(framed)
	follower.step()
	follower.expect(21, 22, 31)
}
