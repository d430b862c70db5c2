package disk

import (
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestAppendsAreCombined: consecutive appends become one write and one fsync, up to the next operation of
// another kind.
func TestAppendsAreCombined(t *testing.T) {
	fsys := vfs.NewMemory()
	model := diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(options(fsys))
	require.NoError(t, err)
	seq := uint64(0)
	op := func(o zab.PersistOp, n int) zab.PersistOp {
		for range n {
			r := model.next()
			model.records, o.Records = append(model.records, r), append(o.Records, r)
		}
		seq++
		o.Seq = seq
		return o
	}
	grow := zab.PersistOp{Kind: zab.PersistAppend}
	ops := []zab.PersistOp{
		op(grow, 1), op(grow, 3), op(grow, 2),
		op(zab.PersistOp{Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster}, 0),
		op(grow, 1), op(zab.PersistOp{Kind: zab.PersistAppend, Committed: zxid.New(1, 5)}, 1),
		op(zab.PersistOp{Kind: zab.PersistPromise, Epoch: 2, To: 3}, 0),
		op(grow, 4),
	}
	before := model.disk.log.Stats()
	var reported []uint64
	if done, err := model.disk.Persist(ops, func(o *zab.PersistOp) { reported = append(reported, o.Seq) }); err != nil ||
		done != len(ops) {
		t.Fatalf("%d of %d operations are done: %v", done, len(ops), err)
	}
	if len(reported) != 2 || reported[0] != 7 || reported[1] != 8 {
		t.Errorf("reported %v, want the promise and the last append: 7 and 8", reported)
	}
	s := model.disk.log.Stats()
	if got := s.Batches - before.Batches; got != 3 {
		t.Errorf("got %d writes, want 3", got)
	}
	if got := s.Records - before.Records; got != uint64(len(model.records)) {
		t.Errorf("got %d records written, want %d", got, len(model.records))
	}
	if got := model.disk.log.Committed(); got != zxid.New(1, 5) {
		t.Errorf("the log says that %v is committed, want 1.5", got)
	}
	raw, err := model.disk.ReadLog(0, 1<<20)
	require.NoError(t, err)
	got, err := record.DecodeAll(raw, nil)
	if err != nil || len(got) != len(model.records) {
		t.Fatalf("the log has %d records, %v: want %d", len(got), err, len(model.records))
	}
	for i, r := range got {
		if r.Zxid != model.records[i].Zxid || r.Chain != model.records[i].Chain {
			t.Errorf("record %d of the log is %v, want %v", i, r.Zxid, model.records[i].Zxid)
		}
	}
}

// TestOutOfResourcesMidway: when a group of appends needs a new log segment and there is no file descriptor, the appends
// before that are durable and reported, and the others can be executed later.
func TestOutOfResourcesMidway(t *testing.T) {
	exhausted := false
	o := options(vfs.Faulty{Base: vfs.NewMemory(), Hook: func(op vfs.Op, _ string) error {
		if exhausted && op.OpensFile() {
			return syscall.EMFILE
		}
		return nil
	}})
	model := diskModel{state: replica.NewState()}
	var err error
	model.disk, _, _, _, err = Open(o)
	require.NoError(t, err)
	ops := []zab.PersistOp{{Kind: zab.PersistAppend}, {Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster},
		{Kind: zab.PersistAppend}}
	for i, n := range []int{5, 0, 50} { // the last ones do not fit into the segment
		for range n {
			r := model.next()
			model.records, ops[i].Records = append(model.records, r), append(ops[i].Records, r)
		}
		ops[i].Seq = uint64(i + 1)
	}
	_, err = model.disk.Persist(ops[:1], func(*zab.PersistOp) {})
	require.NoError(t, err)
	require.NoError(t, model.disk.bindToCluster(cluster))
	ops = ops[1:]
	exhausted = true
	reported := uint64(0)
	report := func(o *zab.PersistOp) { reported = o.Seq }
	done, err := model.disk.Persist(ops, report)
	if !IsResourceShortage(err) || done != 1 || reported != 2 {
		t.Fatalf("%d operations are done, reported up to %d: %v; want 1, up to 2, and no descriptor", done, reported, err)
	}
	exhausted = false
	if done, err = model.disk.Persist(ops[1:], report); err != nil || done != 1 || reported != 3 {
		t.Fatalf("later %d operations are done, reported up to %d: %v; want 1, up to 3", done, reported, err)
	}
}
