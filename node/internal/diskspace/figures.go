package diskspace

import "github.com/zabkeeper/zabkeeper/internal/system/disklimit"

// ampleBytes is more than the log grows while a snapshot is written.
const ampleBytes = 2 << 30

// diskSizes are the sizes from which the limits follow, in bytes.
type diskSizes struct {
	segmentBytes  int64
	snapshotsKept int64

	latest    Reading
	usable    int64 // on the disk of the snapshots; 0 if it is unknown
	logUsable int64 // the same for the log, if that has a disk of its own

	savedFile int64 // the newest snapshot
	savedTree int64 // its tree, in memory
}

func (f *diskSizes) sharesDisk() bool { return f.latest.Snapshots.SameDisk(f.latest.Log) }

// estimateSnapshotBytes estimates the size of a snapshot. It assumes that the tree has gained only what cannot be compressed.
func (f *diskSizes) estimateSnapshotBytes(treeBytes int64) int64 {
	if treeBytes < f.savedTree {
		return min(f.savedFile, treeBytes)
	}
	return f.savedFile + treeBytes - f.savedTree
}

func (f *diskSizes) disk() disklimit.Disk {
	return disklimit.Disk{Size: f.latest.Snapshots.Size, Usable: f.usable}
}

func (f *diskSizes) snapshotBytesMax() int64 {
	return f.disk().SnapshotBytesMax(f.segmentBytes, f.sharesDisk())
}

func (f *diskSizes) treeBytesMax() int64 {
	if f.usable == 0 {
		return 0
	}
	return max(1, f.snapshotBytesMax()+max(0, f.savedTree-f.savedFile))
}

// snapshotMayRaiseLimit reports whether a tree nears its limit with much data that no snapshot has had yet. A snapshot then
// raises the limit by what it saves, before growth is refused.
func (f *diskSizes) snapshotMayRaiseLimit(treeBytes int64) bool {
	if f.usable == 0 {
		return false
	}
	quarter := f.snapshotBytesMax() / 4
	return treeBytes-f.savedTree > quarter && treeBytes > f.treeBytesMax()-quarter
}

// spaceForLog returns what the records of the log may take beside this many bytes of snapshots.
func (f *diskSizes) spaceForLog(snapshotBytes int64) (bytes int64, known bool) {
	slack := disklimit.SlackSegments * f.segmentBytes
	if f.sharesDisk() {
		return f.usable - snapshotBytes - slack, f.usable > 0
	}
	return f.logUsable - slack, f.logUsable > 0
}

// logNeedsSnapshot reports whether the log since the newest snapshot takes half of its space. The other half is for the records
// that arrive while the next snapshot is written. Snapshots count as at least half of a shared disk, since the tree may grow.
func (f *diskSizes) logNeedsSnapshot(logBytes, treeBytes int64) bool {
	space, known := f.spaceForLog(max(f.savedFile+f.estimateSnapshotBytes(treeBytes), f.usable/2))
	return known && logBytes >= max(space, f.segmentBytes)/2
}

// logNeedsSnapshotIfAllKept is logNeedsSnapshot for a server that keeps all its snapshots, each with its log. If these snapshots do not fit
// anyway, an early one would only fill the disk sooner.
func (f *diskSizes) logNeedsSnapshotIfAllKept(logBytes, treeBytes int64) bool {
	count := f.snapshotsKept + 1 // with the one that is being written
	space, known := f.spaceForLog(count * f.estimateSnapshotBytes(treeBytes))
	return known && space > 0 && logBytes >= max(space/count, f.segmentBytes/2)
}
