package disk

import (
	"errors"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/datadir"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// shared holds the fields that both the writer and other goroutines use.
type shared struct {
	records atomic.Int64 // the fields of LogCounts
	bytes   atomic.Int64
	synced  atomic.Uint64 // the last durable record of the log

	// retention is a lock that keeps a received snapshot from getting its final name while purgeOldSnapshots counts the
	// snapshots. It is locked before mu.
	retention sync.Mutex

	mu            sync.Mutex
	arrived       map[zab.LinkID]*replica.State // verified snapshots from other servers that wait for their PersistInstall
	newest        zxid.Zxid                     // the newest snapshot on disk
	uninstalled   []zxid.Zxid                   // received snapshots that are newer than d.newest, and not installed yet
	verified      map[string]bool               // snapshots that this process has written or read completely
	trimRequested bool                          // RequestPurge was called since the last PurgeIfRequested

	damaged   map[zxid.Zxid]error // snapshots that could not be read
	dirDamage error               // damage to the identity, the promised epoch, the lock file or a subdirectory
}

// Persist performs ops in order and returns how many are done. Consecutive appends and marks (PersistMark) share one
// fsync. Every other operation that changes the end of the log gets an fsync of its own. After each fsync, Persist calls
// the function 'report' with the last operation that has become durable.
//
// If IsResourceShortage reports true for the error, nothing was lost, and the caller may execute the remaining operations later.
func (d *Disk) Persist(ops []zab.PersistOp, report func(op *zab.PersistOp)) (done int, err error) {
	if err := d.repairActiveSegmentIfLost(); err != nil {
		return 0, err
	}
	for i := 0; i < len(ops); i++ {
		begin, op := i, &ops[i]
		switch op.Kind {
		case zab.PersistAppend:
			i, err = d.appendCoalesced(ops, i)
			op = &ops[i]
			if err == nil && i+1 < len(ops) {
				continue
			}
		case zab.PersistMark:
			if err = d.markConfigCommitted(op); err == nil && i+1 < len(ops) {
				continue
			}
		case zab.PersistPromise:
			if err = d.log.Sync(); err == nil {
				err = d.dir.SetAcceptedEpoch(op.Epoch, op.To)
			}
		case zab.PersistTruncate:
			d.rescanIfAlreadyDamaged() // this operation can remove the known damage
			if err = d.log.Sync(); err == nil {
				err = d.log.TruncateAfter(op.Zxid)
			}
		case zab.PersistInstall:
			d.rescanIfAlreadyDamaged() // this operation can remove the known damage
			if err = d.log.Sync(); err == nil {
				err = d.installSnapshot(op)
			}
		case zab.PersistBarrier:
		}
		if err == nil {
			err = d.log.Sync()
		}
		// If earlier operations that share this fsync have succeeded, make them durable and report them before the error
		// is returned.
		if IsResourceShortage(err) && begin > done {
			if e := d.log.Sync(); e != nil {
				return done, e
			}
			op, done = &ops[begin-1], begin
		} else if err != nil {
			return done, err
		} else {
			done = i + 1
		}
		d.synced.Store(uint64(d.log.LastZxid()))
		report(op)
		if err != nil {
			return done, err
		}
	}
	return done, nil
}

// IsResourceShortage reports whether disk work failed only for lack of a resource: file descriptors, memory or disk space. Such work can
// be retried.
func IsResourceShortage(err error) bool {
	return vfs.IsOutOfResources(err) && !errors.Is(err, wal.ErrFailed) && !errors.Is(err, datadir.ErrFailed)
}

// appendBytes is the size up to which consecutive appends are combined into one write.
const appendBytes = 256 << 10

// appendCoalesced uses a single write for the records of ops[i] and of the appends that directly follow it. It stops adding
// appends once it has appendBytes. It returns the index of the last operation that it has included.
func (d *Disk) appendCoalesced(ops []zab.PersistOp, i int) (int, error) {
	d.batch = append(d.batch[:0], ops[i].Records...)
	bytes := rawBytes(ops[i].Records)
	for ; i+1 < len(ops) && ops[i+1].Kind == zab.PersistAppend && bytes < appendBytes; i++ {
		d.batch = append(d.batch, ops[i+1].Records...)
		bytes += rawBytes(ops[i+1].Records)
	}
	if err := d.upgradeDirFormatIfNeeded(d.batch); err != nil {
		return i, err
	}
	d.log.SetCommitted(ops[i].Committed)
	write := d.log.Append
	if i+1 == len(ops) {
		write = d.log.AppendBeforeSync
	}
	err := write(d.batch)
	if err == nil {
		d.addToLogCounts(len(d.batch), bytes)
	}
	clear(d.batch) // the records would keep their buffers alive
	return i, err
}

// LogCounts counts records of the log: those that the last start replayed, and those appended since then.
type LogCounts struct{ Records, Bytes int64 }

// LogCounts returns the current counts.
func (d *Disk) LogCounts() LogCounts { return LogCounts{d.records.Load(), d.bytes.Load()} }

func (d *Disk) addToLogCounts(records int, bytes int64) {
	d.records.Add(int64(records))
	d.bytes.Add(bytes)
}

func rawBytes(records []record.Record) (sum int64) {
	for _, r := range records {
		sum += int64(len(r.Raw))
	}
	return sum
}

// markConfigCommitted stores that the configuration at op.Zxid is committed. This also binds the data directory to its
// cluster.
func (d *Disk) markConfigCommitted(op *zab.PersistOp) error {
	if err := d.bindToCluster(op.Cluster); err != nil {
		return err
	}
	return d.dir.MarkConfigCommitted(op.Zxid)
}

func (d *Disk) bindToCluster(id [16]byte) error {
	if d.dir.Identity().ClusterID == id {
		return nil
	}
	if err := d.dir.BindCluster(id); err != nil {
		return err
	}
	d.log.BindCluster(id)
	return nil
}

// installSnapshot lets the log continue after a received snapshot, which is already on disk under its final name
// (rule install-all-or-nothing).
func (d *Disk) installSnapshot(op *zab.PersistOp) error {
	received := d.StagedSnapshot(op.Link)
	if received == nil || received.Zxid != op.Zxid {
		return fmt.Errorf("snapshot %s cannot be installed, because it was not received", op.Zxid)
	}
	cfg, err := zab.DecodeConfiguration(received.Config)
	if err != nil {
		return err
	}
	if err := d.bindToCluster(cfg.Cluster); err != nil {
		return err
	}
	if received.Tree.Format3() {
		if err := d.dir.UpgradeToFormat3(); err != nil {
			return err
		}
	}
	if err := d.dir.MarkConfigCommitted(received.ConfigZxid); err != nil {
		return err
	}
	if err := d.emptyLog(received); err != nil {
		return err
	}
	d.updateGaugeSnapshotSize(op.Zxid, received.Tree.Bytes())
	d.registerVerifiedSnapshot(op.Zxid)
	d.tryPurgeOldSnapshots()
	return nil
}

// StageReceivedSnapshot stores an accepted snapshot for the PersistInstall that follows. The snapshot is kept until TakeStagedSnapshot is called.
func (d *Disk) StageReceivedSnapshot(link zab.LinkID, state *replica.State) {
	d.mu.Lock()
	d.arrived[link] = state
	d.mu.Unlock()
}

// StagedSnapshot returns the snapshot that was received on a link, or nil.
func (d *Disk) StagedSnapshot(link zab.LinkID) *replica.State {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.arrived[link]
}

// TakeStagedSnapshot is like StagedSnapshot, but also forgets the snapshot. The caller uses it to replace the state in memory.
func (d *Disk) TakeStagedSnapshot(link zab.LinkID) *replica.State {
	d.mu.Lock()
	defer d.mu.Unlock()
	state := d.arrived[link]
	delete(d.arrived, link)
	return state
}

// SealLog marks all records of the log as durable, and the records up to the given zxid as committed. So the next start
// can apply these without waiting for a leader.
func (d *Disk) SealLog(committed zxid.Zxid) error {
	d.log.SetCommitted(committed)
	return d.log.WriteSeal()
}

// SealLogWithoutFsync is like SealLog, but does not fsync. A power cut may undo its effect until the next append is durable, or
// until SealLog is called.
func (d *Disk) SealLogWithoutFsync(committed zxid.Zxid) error {
	d.log.SetCommitted(committed)
	return d.log.SealWithoutFsync()
}

// LastZxid returns the newest record of the log.
func (d *Disk) LastZxid() zxid.Zxid { return d.log.LastZxid() }

// PreallocateNextSegment reserves the next log segment before the current one is full. An error means that the disk
// is full, not that data was lost (rule foresee-a-full-disk).
func (d *Disk) PreallocateNextSegment() error { return d.log.PreallocateNextSegment() }

// ReadLog returns raw records after this zxid.
func (d *Disk) ReadLog(after zxid.Zxid, maxBytes int) ([]byte, error) {
	return d.log.Read(after, maxBytes, nil)
}

// RequestPurge asks the writer to remove surplus snapshots, and log segments that no kept snapshot needs.
func (d *Disk) RequestPurge() {
	d.mu.Lock()
	d.trimRequested = true
	d.mu.Unlock()
}

// PurgeIfRequested does nothing unless RequestPurge was called. It then removes the log segments up to the oldest kept snapshot
// (rule keep-good-snapshots), and the damaged segments that the newest snapshot covers. It returns the zxid after which
// the log now begins.
func (d *Disk) PurgeIfRequested() (base zxid.Zxid, trimmed bool, err error) {
	d.mu.Lock()
	requested := d.trimRequested
	d.trimRequested = false
	d.mu.Unlock()
	if !requested {
		return 0, false, nil
	}
	if err := d.verifyDirOwnership(); err != nil {
		return 0, false, err
	}
	d.rescanIfAlreadyDamaged()
	d.tryPurgeOldSnapshots()
	list, err := listSnapshots(d.opt.FS, d.dir.SnapDir())
	if err == nil && len(list) >= d.opt.SnapshotsKept && d.Damage().SnapshotFrom == 0 {
		err = d.log.TrimThrough(min(list[len(list)-1].Zxid, d.newestSnapshotEvenIfDamaged()))
	}
	err = errors.Join(err, d.repairFiles())
	base, _ = d.log.Base()
	return base, base != 0, err
}
