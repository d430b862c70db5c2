package disk

import (
	"errors"
	"io/fs"
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file removes files that the server does not need. All of that also works on a full disk.

// purgeOldSnapshots removes the snapshots beyond Options.SnapshotsKept, whether this server has written or received them.
// It always keeps the newest snapshot that the log continues, because a later snapshot that was received might never
// get installed.
func (d *Disk) purgeOldSnapshots() error {
	return d.purgeSnapshotsBefore(d.newestSnapshotEvenIfDamaged())
}

func (d *Disk) purgeSnapshotsBefore(neededFrom zxid.Zxid) error {
	d.retention.Lock()
	defer d.retention.Unlock()
	list, err := listSnapshots(d.opt.FS, d.dir.SnapDir())
	if err != nil || d.opt.SnapshotsKept == 0 || len(list) <= d.opt.SnapshotsKept {
		return err
	}
	needed := slices.IndexFunc(list, func(s snapshot.Info) bool { return s.Zxid < neededFrom })
	if needed < 0 {
		return nil
	}
	if err := d.checkLogNotReplaced(); err != nil {
		return err
	}
	base, _ := d.log.Base()
	needsNoCheck := func(name string) bool {
		z, _ := snapshot.ParseName(name)
		return z < base || d.isVerified(name) // a start cannot use a snapshot that ends before the log begins
	}
	_, err = snapshot.PurgeKeepingNewestIntact(d.opt.FS, d.dir.SnapDir(), max(d.opt.SnapshotsKept, needed), needsNoCheck)
	return err
}

// tryPurgeOldSnapshots calls purgeOldSnapshots and ignores its error, because the caller's work may succeed anyway. If the error
// persists, the next snapshot reports it when it completes.
func (d *Disk) tryPurgeOldSnapshots() { _ = d.purgeOldSnapshots() }

// errSpaceFreed says that a start failed for lack of disk space, and is worth another attempt because some space has
// been freed.
var errSpaceFreed = errors.New("old files were removed")

// purgeSnapshotsBeforeLogBase removes surplus snapshots, and reports whether it has removed any. It keeps every snapshot that the
// log continues, because the server may have been started without its settings, and so with the wrong SnapshotsKept.
func (d *Disk) purgeSnapshotsBeforeLogBase() bool {
	before, _ := listSnapshots(d.opt.FS, d.dir.SnapDir()) // after an error, nothing counts as removed
	base, _ := d.log.Base()
	if err := d.purgeSnapshotsBefore(min(base, d.newestSnapshotEvenIfDamaged())); err != nil {
		return false
	}
	after, err := listSnapshots(d.opt.FS, d.dir.SnapDir())
	return err == nil && len(after) < len(before)
}

// freeSpaceIfStartHitFullDisk removes old files if a start has failed for lack of space, and then returns errSpaceFreed. Otherwise it
// returns the start's own error, which may be nil.
func (d *Disk) freeSpaceIfStartHitFullDisk(cause error, found *RecoveryInfo) error {
	// Do not free space if files were just set aside, because the older snapshots may belong with those files.
	if !vfs.IsDiskFull(cause) || found.Unused != "" {
		return cause
	}
	if d.purgeSnapshotsBeforeLogBase() {
		return errSpaceFreed
	}
	if !IsResourceShortage(cause) {
		return cause // an fsync has failed, so the files may not be what they seem
	}
	d.MeasureFreeSpace()
	_, removed, err := d.PurgeOldest()
	if !removed {
		return errors.Join(cause, err)
	}
	found.Removals++
	return errSpaceFreed
}

// emptyLog empties the log, so that it begins after a verified snapshot. That needs a new segment, so on a full disk it
// first removes the old segments. Nothing is lost: the snapshot has all their committed records, and after a crash the
// next start uses the snapshot if the remaining log is not enough.
func (d *Disk) emptyLog(s *replica.State) error {
	err := d.log.ResetTo(s.Zxid, s.Chain)
	if !IsResourceShortage(err) || !vfs.IsDiskFull(err) {
		return err
	}
	d.tryPurgeOldSnapshots()
	if err := d.log.TrimThrough(s.Zxid); err != nil && !errors.Is(err, vfs.ErrInUse) {
		return err
	}
	return d.log.ResetTo(s.Zxid, s.Chain)
}

// newestSnapshotEvenIfDamaged returns the newest snapshot that the log continues, even if it is damaged; 0 for none.
func (d *Disk) newestSnapshotEvenIfDamaged() zxid.Zxid {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.newest
}

// StoreReceivedSnapshot verifies a received snapshot, and adds it to this server's snapshots.
func (d *Disk) StoreReceivedSnapshot(r *snapshot.Receiver) error {
	if err := d.checkLogNotReplaced(); err != nil {
		return errors.Join(err, r.Abort())
	}
	d.retention.Lock()
	defer d.retention.Unlock()
	info, err := r.Install()
	if err != nil {
		return err
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	if info.Zxid > d.newest && !slices.Contains(d.uninstalled, info.Zxid) {
		d.uninstalled = append(d.uninstalled, info.Zxid)
	}
	return nil
}

// removeUninstalledSnapshots removes the snapshots that were received but not installed before an orderly stop. The next start
// could not tell them from the files of another copy of the directory. Nothing is lost: this server has acknowledged
// none of them, and their sender has the data.
func (d *Disk) removeUninstalledSnapshots() error {
	d.mu.Lock()
	received := slices.Clone(d.uninstalled)
	d.mu.Unlock()
	received = slices.DeleteFunc(received, func(z zxid.Zxid) bool { return !d.snapshotSupersedesLog(z) })
	if len(received) == 0 || !d.canStartFromLog() || d.verifyDirOwnership() != nil {
		return nil
	}
	for _, z := range received {
		if err := d.opt.FS.Remove(path.Join(d.dir.SnapDir(), snapshot.Name(z))); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return d.opt.FS.SyncDir(d.dir.SnapDir())
}

// canStartFromLog reports whether the log and the snapshot that it continues are enough for the next start.
func (d *Disk) canStartFromLog() bool {
	base, _ := d.log.Base()
	return d.Damage().Err == nil && base <= d.newestSnapshotEvenIfDamaged() && !d.snapshotInstallHasBegun()
}

// snapshotInstallHasBegun reports whether the directory has recorded a configuration that only a received snapshot contains.
func (d *Disk) snapshotInstallHasBegun() bool {
	return !d.log.ContainsOrStartsAfter(d.dir.Meta().Config)
}
