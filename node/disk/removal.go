package disk

import (
	"path"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file gives up the oldest snapshot and its log when the disk is full, regardless of Options.SnapshotsKept.
//
// Nothing is lost: a later snapshot that the log continues was read from the disk just before, and the log after that snapshot
// stays (rule keep-good-snapshots). While damage is known, the oldest files may be the only good ones, so they stay too.

// PurgeOldest does all steps of BeginPurgeOfOldest's result at once, and reports whether it has removed anything. It also returns the zxid
// after which the log now begins. Only the writer may call it, and only after an allocation has failed for lack of space.
func (d *Disk) PurgeOldest() (base zxid.Zxid, removed bool, err error) {
	r, err := d.BeginPurgeOfOldest()
	if r == nil {
		return 0, false, err
	}
	for done := false; !done; {
		done = r.Verify()
	}
	return r.Finish()
}

// BeginPurgeOfOldest prepares to remove the oldest snapshot and its log, for the server's own packages. It returns nil if the server
// must keep all that it has. Only the writer may call it, and only if the disk lacks space.
func (d *Disk) BeginPurgeOfOldest() (diskspace.Purge, error) {
	d.gauge.NoteDiskFull()
	if !d.mayPurgeOldest() {
		return nil, nil
	}
	oldest, err := d.oldestPurgeableFiles()
	if oldest == nil {
		return nil, err
	}
	return &oldestPurge{d: d, fallback: d.newSnapshotCheck(oldest.fallback)}, nil
}

func (d *Disk) mayPurgeOldest() bool { return d.gauge.ProtectionEnabled() && d.Damage().Err == nil }

// oldestPurge implements diskspace.Purge.
type oldestPurge struct {
	d        *Disk
	fallback *snapshotCheck
}

func (r *oldestPurge) Verify() (done bool) {
	_, done = r.fallback.step()
	return done
}

func (r *oldestPurge) Abandon() { r.fallback.close() }

func (r *oldestPurge) Finish() (base zxid.Zxid, removed bool, err error) {
	d := r.d
	d.retention.Lock()
	defer d.retention.Unlock()
	// Snapshots may have come and gone during the reading.
	oldest, err := d.oldestPurgeableFiles()
	if oldest == nil || oldest.fallback != r.fallback.zxid {
		return 0, false, err
	}
	if !r.fallback.passed {
		return 0, false, r.fallback.err
	}
	if err := d.verifyDirOwnership(); err != nil || !d.mayPurgeOldest() { // a scrub may have found damage in the meantime
		return 0, false, err
	}
	if oldest.snapshot != "" {
		if err := d.opt.FS.Remove(path.Join(d.dir.SnapDir(), oldest.snapshot)); err != nil {
			return 0, false, err
		}
	}
	// Sync first, so that a crash cannot leave the snapshot without its log.
	if err = d.opt.FS.SyncDir(d.dir.SnapDir()); err == nil {
		err = d.log.TrimThrough(oldest.logThrough)
	}
	base, _ = d.log.Base()
	return base, err == nil || oldest.snapshot != "" || !d.log.CanTrimThrough(oldest.logThrough), err
}

// oldestFiles are what one removal removes.
type oldestFiles struct {
	snapshot   string    // "" if the oldest log precedes all snapshots
	logThrough zxid.Zxid // the oldest snapshot that stays
	fallback   zxid.Zxid // the oldest snapshot that stays, and from which the server can start
}

// oldestPurgeableFiles returns the oldest files; nil if the server needs all that it has.
func (d *Disk) oldestPurgeableFiles() (*oldestFiles, error) {
	current := d.newestSnapshotEvenIfDamaged()
	list, err := listSnapshots(d.opt.FS, d.dir.SnapDir())
	// A later snapshot that was received might never get installed, so it replaces nothing.
	list = slices.DeleteFunc(list, func(s snapshot.Info) bool { return s.Zxid > current })
	if len(list) == 0 {
		return nil, err
	}
	slices.Reverse(list)
	var r oldestFiles
	if !d.log.CanTrimThrough(list[0].Zxid) {
		r.snapshot, list = list[0].Name, list[1:]
	}
	base, _ := d.log.Base()
	usable := slices.IndexFunc(list, func(s snapshot.Info) bool { return s.Zxid >= base })
	if usable < 0 {
		return nil, nil
	}
	r.logThrough, r.fallback = list[0].Zxid, list[usable].Zxid
	return &r, nil
}
