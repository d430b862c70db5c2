package disk

import (
	"path"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file measures the server's usable space, and frees the files that hold nothing it needs.

// SpaceGauge returns the limits that follow from the size of the disk.
func (d *Disk) SpaceGauge() *diskspace.Gauge { return d.gauge }

// MeasureFreeSpace gives the SpaceGauge a new reading. It may block, so no step may call it.
func (d *Disk) MeasureFreeSpace() {
	space := d.opt.DiskSpace.Space
	if space == nil {
		return
	}
	snapshots, log := d.Dirs()
	reading := diskspace.Reading{
		Snapshots:     space(snapshots),
		Log:           space(log),
		SnapshotBytes: d.sumFileSizes(snapshots, hasPrefix("snapshot.", "receive.")) + d.readers.unlinkedBytes(),
		LogBytes:      d.sumFileSizes(log, hasPrefix("log.", "spare.")),
	}
	if d.Damage().Err == nil {
		reading.ReusableSnapshotBytes = reading.SnapshotBytes - d.sumFileSizes(snapshots, hasPrefix(snapshot.Name(d.newestSnapshotEvenIfDamaged())))
		reading.ReusableLogBytes = d.purgeableLogBytes() + d.sumFileSizes(log, hasPrefix("spare."))
	}
	d.gauge.Record(reading)
}

func hasPrefix(prefixes ...string) func(name string) bool {
	return func(name string) bool {
		return slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
	}
}

// sumFileSizes returns the size of the chosen files in dir. Other files, such as those that were set aside, are never removed, and so
// are not part of the usable space.
func (d *Disk) sumFileSizes(dir string, chosen func(name string) bool) (sum int64) {
	names, _ := d.opt.FS.List(dir) // after an error, the space seems smaller until the next measurement
	for _, name := range names {
		if chosen(name) {
			size, _ := d.opt.FS.Stat(path.Join(dir, name))
			sum += size
		}
	}
	return sum
}

// purgeableBytesOnSnapshotDisk returns how much space removals can free on the disk of the snapshots.
func (d *Disk) purgeableBytesOnSnapshotDisk() int64 {
	current := d.newestSnapshotEvenIfDamaged()
	sum := d.readers.unlinkedBytes() + d.sumFileSizes(d.dir.SnapDir(), func(name string) bool {
		z, ok := snapshot.ParseName(name)
		return ok && z < current
	})
	if d.gauge.SharesDisk() {
		sum += d.purgeableLogBytes()
	}
	return sum
}

// purgeableLogBytes returns the size of the segments that the newest snapshot covers.
func (d *Disk) purgeableLogBytes() int64 {
	var firstNeeded zxid.Zxid
	current := d.newestSnapshotEvenIfDamaged()
	bases, _ := wal.SegmentBaseZxids(d.opt.FS, d.dir.LogDir()) // after an error, no segment counts
	for _, base := range bases {
		if base <= current {
			firstNeeded = base
		}
	}
	return d.sumFileSizes(d.dir.LogDir(), func(name string) bool {
		base, ok := vfs.ParseNumberedName("log.", name)
		return ok && zxid.Zxid(base) < firstNeeded
	})
}

// updateGaugeSnapshotSize tells the SpaceGauge about a new newest snapshot.
func (d *Disk) updateGaugeSnapshotSize(z zxid.Zxid, treeBytes int64) {
	if size, err := d.opt.FS.Stat(path.Join(d.dir.SnapDir(), snapshot.Name(z))); err == nil {
		d.gauge.NoteSnapshot(size, treeBytes)
	}
}

// CheckSpaceForSnapshot tries whether the disk has space for a snapshot of this size from another server. It leaves no file.
func (d *Disk) CheckSpaceForSnapshot(size int64) error {
	r, err := d.NewSnapshotReceiver(0, size) // no real transfer uses the name of zxid 0
	if err != nil {
		return err
	}
	return r.Abort()
}

// RemoveOneUnusedFile frees the space of one file that a start would not use, and reports whether there was one: a log file that only waits
// for reuse, or else a removed snapshot that is still being read. Only the writer may call it, and only if the disk lacks space.
func (d *Disk) RemoveOneUnusedFile() bool {
	return d.gauge.ProtectionEnabled() && d.log.RemoveSpareSegment() || d.readers.closeOneUnlinked()
}
