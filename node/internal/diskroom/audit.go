package diskroom

// AuditFile is a measurement of the audit log.
type AuditFile struct {
	Bytes int64
	Disk  Space
}

// isBesideData reports whether the audit log takes space that the snapshots or the log could use, on a disk that says how much
// is free.
func (g *Gauge) isBesideData(a AuditFile) bool {
	r := g.current.Load().latest
	return g.believes(a.Disk) && (a.Disk.Device == r.Snapshots.Device || a.Disk.Device == r.Log.Device)
}

// auditStepBytes is more than the audit log usually writes between two measurements.
const auditStepBytes = 512 << 10

// AuditMustYield reports whether the audit log must drop new entries, because the server needs the remaining space for a
// snapshot and two segments. A file that is smaller than that space is not what fills the disk, so it goes on.
func (g *Gauge) AuditMustYield(a AuditFile, treeBytes int64) bool {
	f := g.current.Load()
	left := a.Disk.Free - auditStepBytes // after the entries that it would admit now
	return g.isBesideData(a) && a.Bytes > a.Disk.Free && left < f.nextSnapshot(treeBytes)+2*f.segmentBytes
}

// AuditIsLarge reports whether operators should rotate the audit log. That is so before AuditMustYield returns true.
func (g *Gauge) AuditIsLarge(a AuditFile) bool { return g.isBesideData(a) && a.Bytes > a.Disk.Free/2 }

// AuditStatus is what monitoring says about the audit log. It is zero if there is none.
type AuditStatus struct {
	AuditFile
	Path string
	Lost uint64 // the entries that are missing from the file, since the server started
}
