package diskspace

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

const mib = 1 << 20

// oneDisk returns a reading of a disk of 100 GiB with snapshots and log. The arguments are in MiB.
func oneDisk(free, own int64) Reading {
	space := Space{Free: free * mib, Size: 100 << 30, Device: 1}
	return Reading{Snapshots: space, Log: space, SnapshotBytes: own * mib / 2, LogBytes: own * mib / 2}
}

func measured(o Options, readings ...Reading) *Gauge {
	g := New(o, 64*mib, 3)
	for _, r := range readings {
		g.Record(r)
	}
	return g
}

func TestTheLimitFollowsFromTheUsableSpace(t *testing.T) {
	twoDisks := oneDisk(900, 200)
	twoDisks.Log.Device = 2
	for name, c := range map[string]struct {
		readings []Reading
		wantMiB  int64
	}{
		"no reading":             {nil, 0},
		"no number":              {[]Reading{{}}, 0},
		"an empty disk":          {[]Reading{oneDisk(1256, 0)}, 400},
		"own files are space":    {[]Reading{oneDisk(6, 1250)}, 400},
		"a few segments":         {[]Reading{oneDisk(36, 64)}, 25},
		"the log is elsewhere":   {[]Reading{twoDisks}, 400},
		"an outlier":             {[]Reading{oneDisk(1256, 0), oneDisk(1256, 0), oneDisk(10, 0)}, 400},
		"another program's file": {[]Reading{oneDisk(1256, 0), oneDisk(1256, 0), oneDisk(100, 0), oneDisk(100, 0)}, 25},
	} {
		require.Equal(t, c.wantMiB*mib, measured(Options{}, c.readings...).EnforcedTreeLimitBytes(), name)
	}
}

func TestAFileSystemWithoutASizeLimitsNothing(t *testing.T) {
	const reported = math.MaxInt64 - mib + 1 // by Amazon EFS, which counts new files only later
	space := Space{Free: reported, Size: reported, Device: 1}
	for _, ownMiB := range []int64{0, 64, 320, 10_000} {
		g := measured(Options{}, Reading{Snapshots: space, Log: space, LogBytes: ownMiB * mib})
		require.Greater(t, g.EnforcedTreeLimitBytes(), int64(1<<40), "with %d MiB of log", ownMiB)
		require.False(t, g.SnapshotDue(1000*mib, 1000*mib), "with %d MiB of log", ownMiB)
	}
}

func TestADiskWithoutAFreeByteCountsOnceItHasRefusedAWrite(t *testing.T) {
	g := measured(Options{}, oneDisk(0, 100))
	require.Zero(t, g.EnforcedTreeLimitBytes())
	g.NoteDiskFull()
	g.Record(oneDisk(0, 100))
	require.EqualValues(t, 25*mib, g.EnforcedTreeLimitBytes())
}

func TestCompressionRaisesTheLimitBeforeItIsReached(t *testing.T) {
	g := measured(Options{}, oneDisk(1256, 0))
	require.False(t, g.SnapshotDue(0, 290*mib))
	require.True(t, g.SnapshotDue(0, 310*mib))
	g.NoteSnapshot(10*mib, 310*mib)
	require.False(t, g.SnapshotDue(0, 310*mib))
	require.EqualValues(t, 700*mib, g.EnforcedTreeLimitBytes())
}

func TestASnapshotIsDueBeforeTheLogFillsItsDisk(t *testing.T) {
	twoDisks := oneDisk(50_000, 0)
	twoDisks.Log = Space{Free: 1256 * mib, Size: 2 << 30, Device: 2}
	for name, c := range map[string]struct {
		opt             Options
		reading         Reading
		treeMiB, dueMiB int64
	}{
		"a small tree":        {Options{}, oneDisk(1256, 0), 1, 186},
		"a tree at its limit": {Options{}, oneDisk(1256, 0), 400, 100},
		"a disk for the log":  {Options{}, twoDisks, 400, 500},
		"all snapshots stay":  {Options{Unlimited: true}, oneDisk(1256, 0), 100, 150},
	} {
		g := measured(c.opt, c.reading)
		g.NoteSnapshot(c.treeMiB*mib, c.treeMiB*mib)
		require.False(t, g.SnapshotDue(c.dueMiB*mib-1, c.treeMiB*mib), name)
		require.True(t, g.SnapshotDue(c.dueMiB*mib, c.treeMiB*mib), name)
	}
}

func TestAChosenLimitLeavesOnlyTheWarning(t *testing.T) {
	g := measured(Options{Unlimited: true}, oneDisk(1256, 0))
	require.False(t, g.ProtectionEnabled())
	require.Zero(t, g.EnforcedTreeLimitBytes())
	require.Zero(t, g.SnapshotPreallocationBytes(400*mib))
	require.False(t, g.SnapshotDue(800*mib, 400*mib), "an early snapshot would fill the disk sooner")
	require.EqualValues(t, 400*mib, g.TreeCapacityBytes())
}

func TestOnlyATightDiskGetsAReservation(t *testing.T) {
	require.Zero(t, measured(Options{}, oneDisk(10_000, 0)).SnapshotPreallocationBytes(64*mib))
	require.EqualValues(t, 65*mib, measured(Options{}, oneDisk(1000, 0)).SnapshotPreallocationBytes(64*mib))
}

func TestTheAuditLogYieldsOnlyIfItFillsTheDataDisk(t *testing.T) {
	g := measured(Options{}, oneDisk(1000, 0))
	for name, c := range map[string]struct {
		fileMiB, freeMiB int64
		device           uint64
		warns, yields    bool
	}{
		"a small file":                       {100, 1000, 1, false, false},
		"a large file, and space to spare":   {5000, 139, 1, true, false},
		"a large file, and little space":     {138, 137, 1, true, true},
		"one more entry would take too much": {5000, 138, 1, true, true},
		"other files fill the disk":          {10, 100, 1, false, false},
		"a disk of its own":                  {5000, 1, 2, false, false},
		"a disk that gives no number":        {5000, 0, 1, false, false},
	} {
		file := AuditFile{Bytes: c.fileMiB * mib, Disk: Space{Free: c.freeMiB * mib, Size: 100 << 30, Device: c.device}}
		require.Equal(t, c.warns, g.AuditLogNeedsRotation(file), name)
		require.Equal(t, c.yields, g.AuditLogMustDropEntries(file, 10*mib), name)
	}
}

func TestOutdatedFilesGoBeforeAuditEntries(t *testing.T) {
	reading := oneDisk(10, 900)
	reading.ReusableSnapshotBytes, reading.ReusableLogBytes = 300*mib, 200*mib
	file := AuditFile{Bytes: 60 * mib, Disk: reading.Snapshots}
	g := measured(Options{}, reading)
	require.False(t, g.AuditLogMustDropEntries(file, 2*mib))
	require.False(t, g.AuditLogNeedsRotation(file))
	g.UpdateAuditPurgeRequest(file)
	require.True(t, g.TakePurgeRequest())
	require.False(t, g.TakePurgeRequest())

	file.Disk.Free = 100 * mib
	g.UpdateAuditPurgeRequest(file)
	require.False(t, g.TakePurgeRequest(), "the kept files stay while the audit log has space")

	file.Disk.Free = 10 * mib
	keepsAll := measured(Options{Unlimited: true}, reading)
	require.True(t, keepsAll.AuditLogMustDropEntries(file, 2*mib))
}

func TestTheLowerLimitExplainsARefusal(t *testing.T) {
	var l TreeLimit
	require.False(t, l.IsLikelyCauseOfRefusal(100, 100))
	l.Set(100)
	require.True(t, l.IsLikelyCauseOfRefusal(99, 200))
	require.True(t, l.IsLikelyCauseOfRefusal(99, 0))
	require.False(t, l.IsLikelyCauseOfRefusal(80, 80))
	require.False(t, l.IsLikelyCauseOfRefusal(20, 200), "the leader must have less memory than this server")
}
