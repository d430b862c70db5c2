package diskspace

import "github.com/zabkeeper/zabkeeper/internal/system/disklimit"

// AuditFile is a measurement of the audit log.
type AuditFile struct {
	Bytes int64
	Disk  Space
}

// sharesDiskWithData reports whether the audit log takes space that the snapshots or the log could use, on a disk that says how much
// is free.
func (g *Gauge) sharesDiskWithData(a AuditFile) bool {
	r := g.current.Load().latest
	return g.hasUsableReading(a.Disk) && (a.Disk.Device == r.Snapshots.Device || a.Disk.Device == r.Log.Device)
}

// auditStepBytes is more than the audit log usually writes between two measurements.
const auditStepBytes = 512 << 10

// purgeableOnAuditDisk returns the space of the outdated files that the server can give up on the audit log's disk, and the free space
// there, both as of the latest reading.
func (g *Gauge) purgeableOnAuditDisk(a AuditFile) (reusable, free int64) {
	if !g.ProtectionEnabled() {
		return 0, 0
	}
	r := g.current.Load().latest
	if a.Disk.Device == r.Snapshots.Device {
		reusable, free = r.ReusableSnapshotBytes, r.Snapshots.Free
	}
	if a.Disk.Device == r.Log.Device {
		reusable, free = reusable+r.ReusableLogBytes, r.Log.Free
	}
	return reusable, free
}

// availableOnAuditDisk returns the free space on the audit log's disk, as it would be without the server's outdated files. These fill
// a small disk by design, and go before entries of the audit log do.
func (g *Gauge) availableOnAuditDisk(a AuditFile) int64 {
	reusable, free := g.purgeableOnAuditDisk(a)
	if reusable == 0 {
		return a.Disk.Free
	}
	return max(a.Disk.Free, min(free, disklimit.FreeBytesMax)+reusable)
}

// AuditLogMustDropEntries reports whether the audit log must drop new entries, because the server needs the remaining space for a
// snapshot and two segments. A file that is smaller than that space is not what fills the disk, so it goes on.
func (g *Gauge) AuditLogMustDropEntries(a AuditFile, treeBytes int64) bool {
	f := g.current.Load()
	available := g.availableOnAuditDisk(a)
	left := available - auditStepBytes // after the entries that it would admit now
	return g.sharesDiskWithData(a) && a.Bytes > available && left < f.estimateSnapshotBytes(treeBytes)+2*f.segmentBytes
}

// AuditLogNeedsRotation reports whether operators should rotate the audit log. That is so before AuditLogMustDropEntries returns true.
func (g *Gauge) AuditLogNeedsRotation(a AuditFile) bool {
	return g.sharesDiskWithData(a) && a.Bytes > g.availableOnAuditDisk(a)/2
}

// UpdateAuditPurgeRequest asks for the removal of outdated files if the audit log could soon run out of space. The margin covers
// the entries that arrive during a removal.
func (g *Gauge) UpdateAuditPurgeRequest(a AuditFile) {
	margin := max(4*auditStepBytes, g.current.Load().segmentBytes/4)
	reusable, _ := g.purgeableOnAuditDisk(a)
	g.auditNeedsSpace.Store(g.sharesDiskWithData(a) && a.Disk.Free < margin && reusable > 0)
}

// TakePurgeRequest reports whether UpdateAuditPurgeRequest has asked for a removal since the last call.
func (g *Gauge) TakePurgeRequest() bool { return g.auditNeedsSpace.Swap(false) }

// AuditStatus is what monitoring says about the audit log. It is zero if there is none.
type AuditStatus struct {
	AuditFile
	Path string
	Lost uint64 // the entries that are missing from the file, since the server started
}
