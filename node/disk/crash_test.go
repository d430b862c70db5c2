package disk

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// diskModel is the expected content of a server's disk, and the records that the server has received so far.
type diskModel struct {
	disk            *Disk
	state           *replica.State
	records         []record.Record // in the log or the state
	reportedDurable zxid.Zxid       // the last record reported as durable
	promise         zxid.Epoch
	seq             uint64
	// An operation that shortens the log may be complete before it is reported.
	mayEndAt zxid.Zxid
	// voter is the directory of the only voter. By default it is another one, so that this server can receive snapshots.
	voter  zab.Incarnation
	timeMs int64 // of the next transaction
}

func options(fsys vfs.FS) Options {
	return Options{FS: fsys, Dir: "/data", Server: 1, Incarnation: [16]byte{1}, SegmentBytes: 4096, SnapshotsKept: 2}
}

var cluster = [16]byte{7}

// next returns the next record: first the founding record, then creates.
func (model *diskModel) next() record.Record {
	var last record.Record
	if n := len(model.records); n > 0 {
		last = model.records[n-1]
	}
	if last.Zxid == 0 {
		cfg := zab.Configuration{Cluster: cluster, Members: []zab.Member{{ID: 1, Voter: true, Incarnation: model.voter}}}
		return record.View(record.Append(nil, 0, zxid.New(1, 0), record.Epoch, zab.AppendConfiguration(nil, &cfg)))
	}
	body := (&wire.CreateRequest{Path: fmt.Appendf(nil, "/n%06d", last.Zxid.Counter()), Data: make([]byte, 100), ACL: wire.NewACLs(wire.WorldAnyone(31))}).Append(nil)
	txn := tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCreate, TimeMs: model.timeMs, Body: body})
	return record.View(record.Append(nil, last.Chain, last.Zxid+1, record.Transaction, txn))
}

// execute executes an operation and stores what it reports.
func (model *diskModel) execute(op zab.PersistOp, done func()) error {
	model.seq++
	op.Seq = model.seq
	_, err := model.disk.Persist([]zab.PersistOp{op}, func(*zab.PersistOp) { done() })
	return err
}

func (model *diskModel) write(n int) error {
	var recs []record.Record
	for range n {
		r := model.next()
		model.records, recs = append(model.records, r), append(recs, r)
	}
	last := recs[n-1].Zxid
	return model.execute(zab.PersistOp{Kind: zab.PersistAppend, Records: recs, Committed: model.state.Zxid}, func() { model.reportedDurable = last })
}

func (model *diskModel) truncate(n int) error {
	kept := model.records[:len(model.records)-n]
	model.mayEndAt = kept[len(kept)-1].Zxid
	return model.execute(zab.PersistOp{Kind: zab.PersistTruncate, Zxid: model.mayEndAt}, func() { model.records, model.reportedDurable, model.mayEndAt = kept, kept[len(kept)-1].Zxid, 0 })
}

func (model *diskModel) apply() {
	for _, r := range model.records {
		if r.Zxid > model.state.Zxid {
			model.state.Apply(r, nil)
		}
	}
}

func (model *diskModel) snapshot() error {
	_, err := model.disk.WriteSnapshot(model.state, func() bool { return false })
	return err
}

// receive stores a snapshot from a leader that is n records ahead.
func (model *diskModel) receive(n int) (*replica.State, error) {
	donor := diskModel{state: replica.NewState(), records: model.records}
	for range n {
		donor.records = append(donor.records, donor.next())
	}
	donor.apply()
	from := vfs.NewMemory()
	var err error
	if donor.disk, _, _, _, err = Open(options(from)); err != nil {
		return nil, err
	}
	if err := donor.execute(zab.PersistOp{Kind: zab.PersistAppend, Records: donor.records}, func() {}); err != nil {
		return nil, err
	}
	if err := donor.execute(zab.PersistOp{Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster}, func() {}); err != nil {
		return nil, err
	}
	if err := donor.snapshot(); err != nil {
		return nil, err
	}
	z, raw, err := donor.disk.OpenNewestSnapshot()
	if err != nil {
		return nil, err
	}
	r, err := model.disk.NewSnapshotReceiver(z, raw.Size)
	if err != nil {
		return nil, err
	}
	b := make([]byte, raw.Size)
	if _, err := raw.ReadAt(b, 0); err != nil && !errors.Is(err, io.EOF) {
		return nil, err
	}
	if _, err := r.Write(b); err != nil {
		return nil, err
	}
	model.records = donor.records // from here on, a restart may find the snapshot
	state, _, err := model.disk.ReadReceivedSnapshot(r)
	if err != nil {
		return nil, errors.Join(err, r.Abort())
	}
	return state, model.disk.StoreReceivedSnapshot(r)
}

// install receives such a snapshot, and lets it replace the log.
func (model *diskModel) install(n int) error {
	a, err := model.receive(n)
	if err != nil {
		return err
	}
	z := a.Zxid
	model.disk.StageReceivedSnapshot(9, a)
	return model.execute(zab.PersistOp{Kind: zab.PersistInstall, Zxid: z, Link: 9}, func() { model.reportedDurable, model.state = z, a })
}

// script makes every kind of change that a server makes to its disk.
func (model *diskModel) script() error {
	steps := []func() error{
		func() error { return model.persistPromise(1) },
		func() error { return model.write(1) },
		func() error {
			return model.execute(zab.PersistOp{Kind: zab.PersistMark, Zxid: zxid.New(1, 0), Cluster: cluster}, func() {})
		},
		func() error { return model.write(20) },
		func() error { model.apply(); return model.snapshot() },
		func() error { return model.write(30) },
		func() error { return model.truncate(10) },
		func() error { return model.persistPromise(2) },
		func() error { model.apply(); return model.snapshot() },
		func() error { return model.write(20) },
		func() error { model.apply(); return model.snapshot() },
		model.trim,
		func() error { return model.disk.PreallocateNextSegment() },
		func() error { return model.install(15) },
		func() error { return model.write(5) },
		func() error { model.apply(); return model.disk.SealLog(model.state.Zxid) },
	}
	for _, step := range steps {
		if err := step(); err != nil {
			return err
		}
	}
	return nil
}

func (model *diskModel) persistPromise(e zxid.Epoch) error {
	return model.execute(zab.PersistOp{Kind: zab.PersistPromise, Epoch: e, To: 1}, func() { model.promise = e })
}

func (model *diskModel) trim() error {
	model.disk.RequestPurge()
	_, _, err := model.disk.PurgeIfRequested()
	return err
}

// check compares what a restart finds with what was reported.
func (model *diskModel) check(state *replica.State, rec *zab.Recovered) error {
	must := model.reportedDurable
	if model.mayEndAt != 0 {
		must = min(must, model.mayEndAt)
	}
	if rec.Last < must || rec.Accepted < model.promise {
		return fmt.Errorf("found last %s and promise %d, but %s and %d were reported", rec.Last, rec.Accepted, model.reportedDurable, model.promise)
	}
	chains := map[zxid.Zxid]uint64{0: 0}
	for _, r := range model.records {
		chains[r.Zxid] = r.Chain
	}
	if chains[state.Zxid] != state.Chain || chains[rec.Last] != rec.LastChain {
		return fmt.Errorf("the state at %s or the log's end %s is not of this history", state.Zxid, rec.Last)
	}
	nodes := replica.NewState().Tree.NodeCount() + max(0, int(state.Zxid.Counter()))
	if state.Zxid != 0 && state.Tree.NodeCount() != nodes {
		return fmt.Errorf("%d znodes at %s, want %d", state.Tree.NodeCount(), state.Zxid, nodes)
	}
	at := state.Zxid
	for _, r := range rec.Tail {
		if !r.Zxid.Follows(at) || chains[r.Zxid] != r.Chain {
			return fmt.Errorf("record %s follows %s", r.Zxid, at)
		}
		at = r.Zxid
	}
	return nil
}

// TestPowerCutEverywhere cuts the power at every change of the disk, and again at every change during the
// restart, and compares what is found.
func TestPowerCutEverywhere(t *testing.T) {
	for at, done := 1, false; !done; at++ {
		rng := rand.New(rand.NewPCG(1, uint64(at)))
		mem := vfs.NewMemory()
		var model diskModel
		err := model.runUntilPowerCut(mem, at)
		done = err == nil
		if err != nil && !errors.Is(err, vfs.ErrPowerCut) {
			t.Fatalf("cut at %d: %v", at, err)
		}
		for _, again := range []int{1 + rng.IntN(25), 0} {
			mem = mem.CloneAfterPowerCut(rng)
			d, state, rec, _, err := Open(options(cutAfter(mem, again)))
			if err == nil {
				err = model.check(state, &rec)
				_ = d.Close(false)
			}
			if err != nil && !errors.Is(err, vfs.ErrPowerCut) {
				t.Fatalf("cut at %d, restart cut at %d: %v", at, again, err)
			}
		}
	}
}

// runUntilPowerCut runs the script on a disk whose power fails at the n-th change.
func (model *diskModel) runUntilPowerCut(mem *vfs.Memory, n int) error {
	d, state, _, _, err := Open(options(cutAfter(mem, n)))
	if err != nil {
		return err
	}
	model.disk, model.state = d, state
	return model.script()
}

// cutAfter makes the power fail at the n-th change; 0 for never.
func cutAfter(mem *vfs.Memory, n int) vfs.FS {
	changes := 0
	return vfs.Faulty{Base: mem, Hook: func(op vfs.Op, _ string) error {
		if op.ModifiesDisk() {
			changes++
		}
		if n > 0 && changes >= n {
			return vfs.ErrPowerCut
		}
		return nil
	}}
}
