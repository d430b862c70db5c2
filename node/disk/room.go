package disk

import (
	"errors"
	"path"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/internal/diskroom"
	"github.com/zabkeeper/zabkeeper/node/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/node/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file measures the server's room, and gives up outdated files when the disk is full.

// Room returns the limits that follow from the size of the disk.
func (d *Disk) Room() *diskroom.Gauge { return d.room }

// MeasureRoom gives Room a new reading. It may block, so no step may call it.
func (d *Disk) MeasureRoom() {
	space := d.opt.Room.Space
	if space == nil {
		return
	}
	snapshots, log := d.Dirs()
	d.room.Record(diskroom.Reading{
		Snapshots:     space(snapshots),
		Log:           space(log),
		SnapshotBytes: d.bytesOf(snapshots, "snapshot.", "receive."),
		LogBytes:      d.bytesOf(log, "log.", "spare."),
	})
}

// bytesOf returns the size of the files in dir that have one of these prefixes. Other files, such as those that were set
// aside, are never removed, and so are not part of the room.
func (d *Disk) bytesOf(dir string, prefixes ...string) (sum int64) {
	names, _ := d.opt.FS.List(dir) // after an error, the room seems smaller until the next measurement
	for _, name := range names {
		if slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(name, p) }) {
			size, _ := d.opt.FS.Stat(path.Join(dir, name))
			sum += size
		}
	}
	return sum
}

// noteSnapshotSize tells Room about a new newest snapshot.
func (d *Disk) noteSnapshotSize(z zxid.Zxid, treeBytes int64) {
	if size, err := d.opt.FS.Stat(path.Join(d.dir.SnapDir(), snapshot.Name(z))); err == nil {
		d.room.NoteSnapshot(size, treeBytes)
	}
}

// CanReceive tries whether the disk has space for a snapshot of this size from another server. It leaves no file.
func (d *Disk) CanReceive(size int64) error {
	r, err := d.Receive(0, size) // no real transfer uses the name of zxid 0
	if err != nil {
		return err
	}
	return r.Abort()
}

// DropSpare removes a log file that only waits for reuse, and reports whether there was one. Only the writer may call it.
func (d *Disk) DropSpare() bool { return d.room.Protects() && d.log.DropSpare() }

// MakeRoom removes the oldest snapshot and its log, regardless of Options.SnapshotsKept, and reports whether it has removed
// anything. It also returns the zxid after which the log now begins. Only the writer may call it, and only after an
// allocation has failed for lack of space.
//
// Nothing is lost: a later snapshot that the log continues was read from the disk just before, and the log after that snapshot
// stays (rule keep-good-snapshots). While damage is known, the oldest files may be the only good ones, so they stay too.
func (d *Disk) MakeRoom() (base zxid.Zxid, removed bool, err error) {
	d.room.NoteRanOut()
	if !d.room.Protects() || d.Damage().Err != nil {
		return 0, false, nil
	}
	d.retention.Lock()
	defer d.retention.Unlock()
	r, err := d.nextRemoval()
	if r == nil {
		return 0, false, err
	}
	if err := d.readAgain(r.fallback); err != nil {
		d.noteDamage(r.fallback, err)
		return 0, false, err
	}
	if err := d.reclaim(); err != nil || d.Damage().Err != nil { // a scrub may have found damage in the meantime
		return 0, false, err
	}
	if r.snapshot != "" {
		if err := d.opt.FS.Remove(path.Join(d.dir.SnapDir(), r.snapshot)); err != nil {
			return 0, false, err
		}
	}
	// Sync first, so that a crash cannot leave the snapshot without its log.
	if err = d.opt.FS.SyncDir(d.dir.SnapDir()); err == nil {
		err = d.log.TrimThrough(r.logThrough)
	}
	base, _ = d.log.Base()
	return base, err == nil || r.snapshot != "" || !d.log.CanTrimThrough(r.logThrough), err
}

// removal is what one call of MakeRoom removes.
type removal struct {
	snapshot   string    // "" if the oldest log precedes all snapshots
	logThrough zxid.Zxid // the oldest snapshot that stays
	fallback   zxid.Zxid // the oldest snapshot that stays, and from which the server can start
}

// nextRemoval returns the oldest files; nil if the server needs all that it has.
func (d *Disk) nextRemoval() (*removal, error) {
	current := d.currentSnapshot()
	list, err := listSnapshots(d.opt.FS, d.dir.SnapDir())
	// A later snapshot that was received might never get installed, so it replaces nothing.
	list = slices.DeleteFunc(list, func(s snapshot.Info) bool { return s.Zxid > current })
	if len(list) == 0 {
		return nil, err
	}
	slices.Reverse(list)
	var r removal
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

// readAgain verifies a snapshot as the disk has it, which may differ from the page cache.
func (d *Disk) readAgain(z zxid.Zxid) error {
	dir, name := d.dir.SnapDir(), snapshot.Name(z)
	f, err := d.opt.FS.Open(path.Join(dir, name))
	if err != nil {
		return err
	}
	size, err := f.Size()
	vfs.Evict(f, 0, size) // before snapshot.Open reads the header
	if err := errors.Join(err, f.Close()); err != nil {
		return err
	}
	r, err := snapshot.Open(d.opt.FS, dir, name)
	if err != nil {
		return err
	}
	for read := int64(1); read > 0 && err == nil; {
		read, err = r.Skip(scrubBytes)
	}
	return errors.Join(err, r.Close())
}
