package diskspace

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/internal/system/disklimit"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// Space is what a file system says about itself. It is zero if the file system does not say.
type Space struct {
	Free, Size int64
	Device     uint64
}

// SameDisk reports whether two directories share their space. A quota can give them different sizes on one device.
func (s Space) SameDisk(other Space) bool { return s.Device == other.Device && s.Size == other.Size }

// Options say what a server does about a small disk. With the zero value, it does nothing.
type Options struct {
	// Space measures the file system of a path. It may block.
	Space func(path string) Space
	// Unlimited is set if an operator has chosen the limit of the tree. The disk then sets no limit, and kept snapshots
	// stay: without a limit, a leak would use up their space too, and that space is the operator's last way out.
	Unlimited bool
	// WindowBytes is what a leader may have in flight to one follower. A follower's tree can be twice that far ahead of its log.
	WindowBytes int64
}

// Reading is one measurement of a server's two directories.
type Reading struct {
	Snapshots, Log          Space
	SnapshotBytes, LogBytes int64 // the size of the server's own files
	// These are the parts of the server's own files that its next snapshot and its further log can take over: all but the
	// newest snapshot and the log after it.
	ReusableSnapshotBytes, ReusableLogBytes int64
}

// readingsKept is the number of readings whose median counts, because files come and go during a measurement.
const readingsKept = 3

// Gauge knows the usable space of one server.
type Gauge struct {
	opt     Options
	current atomic.Pointer[diskSizes] // replaced with mu held

	mu       sync.Mutex
	readings []Reading // the newest last
	// ranOut is set once an allocation has failed. Until then, a disk without a free byte gives no number, because some
	// such disks take writes: ext4 does so for root.
	ranOut atomic.Bool
	// auditNeedsSpace is set if outdated files should give way to the audit log.
	auditNeedsSpace atomic.Bool
}

// New returns the gauge of a server with these settings. It sets no limit until it has a reading.
func New(o Options, segmentBytes int64, snapshotsKept int) *Gauge {
	g := &Gauge{opt: o}
	g.current.Store(&diskSizes{segmentBytes: segmentBytes, snapshotsKept: int64(snapshotsKept)})
	return g
}

// ProtectionEnabled reports whether the server limits the tree by the disks, and removes kept snapshots from a full disk. It does
// both or neither, and so neither if the file system does not say its size.
func (g *Gauge) ProtectionEnabled() bool {
	return !g.opt.Unlimited && g.current.Load().latest.Snapshots.Size > 0
}

// Record adds a reading.
func (g *Gauge) Record(r Reading) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.readings = append(g.readings[max(0, len(g.readings)+1-readingsKept):], r)
	var snapshots, log []int64
	for _, r := range g.readings {
		own := r.SnapshotBytes
		if r.Snapshots.SameDisk(r.Log) {
			own += r.LogBytes
		}
		snapshots = append(snapshots, g.usableSpace(r.Snapshots, own))
		log = append(log, g.usableSpace(r.Log, r.LogBytes))
	}
	f := *g.current.Load()
	f.latest = r
	f.usable, f.logUsable = median(snapshots), median(log)
	g.current.Store(&f)
}

// usableSpace returns the usable space on a disk where the server's files take this many bytes; 0 if that is unknown.
func (g *Gauge) usableSpace(s Space, own int64) int64 {
	if !g.hasUsableReading(s) {
		return 0
	}
	return min(s.Free, disklimit.FreeBytesMax) + own
}

func (g *Gauge) hasUsableReading(s Space) bool { return s.Free > 0 || s.Size > 0 && g.ranOut.Load() }

func median(values []int64) int64 {
	slices.Sort(values)
	return values[len(values)/2]
}

// Disk returns the figures of the snapshots' disk.
func (g *Gauge) Disk() disklimit.Disk { return g.current.Load().disk() }

// IsFilledByOthers reports whether a tree is near what the disk can carry, only because other files fill that disk.
func (g *Gauge) IsFilledByOthers(treeBytes int64) bool {
	return usage.Usage{Bytes: treeBytes, Max: g.TreeCapacityBytes()}.NearLimit() && g.Disk().IsFilledByOthers(treeBytes)
}

// SegmentBytes returns the size of a segment of the log.
func (g *Gauge) SegmentBytes() int64 { return g.current.Load().segmentBytes }

// SharesDisk reports whether the snapshots and the log are on one disk.
func (g *Gauge) SharesDisk() bool { return g.current.Load().sharesDisk() }

// NoteDiskFull says that an allocation has failed for lack of space.
func (g *Gauge) NoteDiskFull() { g.ranOut.Store(true) }

// NoteSnapshot says how large the newest snapshot is, and how large its tree was.
func (g *Gauge) NoteSnapshot(fileBytes, treeBytes int64) {
	g.mu.Lock()
	defer g.mu.Unlock()
	f := *g.current.Load()
	f.savedFile, f.savedTree = fileBytes, treeBytes
	g.current.Store(&f)
}

// TreeCapacityBytes returns the size of the largest tree that this server's disk can carry; 0 if that is unknown.
func (g *Gauge) TreeCapacityBytes() int64 { return g.current.Load().treeBytesMax() }

// EnforcedTreeLimitBytes returns this server's part in the cluster's limit. It is like TreeCapacityBytes, but 0 if the server sets
// no limit.
func (g *Gauge) EnforcedTreeLimitBytes() int64 {
	if !g.ProtectionEnabled() {
		return 0
	}
	return g.TreeCapacityBytes()
}

// SnapshotDue reports whether the disk asks for a snapshot, given the bytes that were logged since the newest one.
func (g *Gauge) SnapshotDue(logBytes, treeBytes int64) bool {
	f := g.current.Load()
	if g.opt.Unlimited {
		return f.logNeedsSnapshotIfAllKept(logBytes, treeBytes)
	}
	return f.logNeedsSnapshot(logBytes, treeBytes) || f.snapshotMayRaiseLimit(treeBytes)
}

// IsSnapshotWorthFreeingLog reports whether a server whose disk is full should write a snapshot in order to remove this much log.
func (g *Gauge) IsSnapshotWorthFreeingLog(logBytes int64) bool {
	return g.ProtectionEnabled() && logBytes >= g.current.Load().segmentBytes/4
}

// SnapshotPreallocationBytes returns how much space a snapshot of the tree should allocate before it begins, so that the log cannot take
// that space. It is 0 if the disk has enough for both.
func (g *Gauge) SnapshotPreallocationBytes(treeBytes int64) int64 {
	f := g.current.Load()
	size := f.estimateSnapshotBytes(treeBytes)
	if !g.ProtectionEnabled() || f.usable == 0 || f.latest.Snapshots.Free > size+ampleBytes {
		return 0
	}
	return withMargin(size)
}

// BytesNeededAfterPurge returns how much space must be free after a removal, so that a snapshot which begins then can be completed.
// That is the file for the largest tree that the disk can carry, or the given size if that is more. A snapshot also waits until the
// log has all its records, and a follower's tree can be ahead of its log.
func (g *Gauge) BytesNeededAfterPurge(reservation int64) int64 {
	f := g.current.Load()
	needed := max(reservation, withMargin(f.estimateSnapshotBytes(f.treeBytesMax())))
	if f.sharesDisk() {
		segments := 2*g.opt.WindowBytes/f.segmentBytes + 1
		needed += segments * f.segmentBytes
	}
	return needed
}

func withMargin(snapshotBytes int64) int64 { return snapshotBytes + snapshotBytes/64 }

// IsLowOnSpace reports whether other programs can soon change what the server must do, so that it should measure often.
func (g *Gauge) IsLowOnSpace() bool {
	r := g.current.Load().latest
	isTight := func(s Space) bool { return s.Size > 0 && s.Free < ampleBytes }
	return isTight(r.Snapshots) || isTight(r.Log)
}
