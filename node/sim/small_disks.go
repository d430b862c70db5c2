package sim

import (
	"math/rand/v2"
	"path"

	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/storage/snapshot"
)

// smallDisks are the settings of a run whose servers watch their disks. The zero value is a run in which they do not.
type smallDisks struct {
	watched bool
	// hiddenBytes is the free space that a disk reports but does not have, as with a quota. With enough of it, servers
	// refuse no growth, which only the clients of a scenario expect.
	hiddenBytes int64
	// verifyUs is how much longer it takes to read the snapshot that stays after a removal.
	verifyUs int64
}

func (w *World) randomSmallDisks() smallDisks {
	if w.randomStream(97).IntN(3) == 0 {
		return smallDisks{}
	}
	return smallDisks{watched: true, hiddenBytes: 16 << 20}
}

func (s *server) diskSpaceOptions() diskspace.Options {
	disks := s.w.params.smallDisks
	if !disks.watched {
		return diskspace.Options{}
	}
	space := func(string) diskspace.Space {
		capacity := s.fs.Capacity()
		return diskspace.Space{Free: max(0, capacity-s.fs.UsedBytes()) + disks.hiddenBytes, Size: capacity}
	}
	return diskspace.Options{Space: space, WindowBytes: int64(s.w.params.windowBytes)}
}

// fillDisk lets another program fill a disk for a while, so that its server must remove kept files. Often the newest
// snapshot has just rotted, or the power fails during the removal.
func (w *World) fillDisk(s *server, r *rand.Rand) {
	switch r.IntN(3) {
	case 0:
		s.removalCut = powerCut{armed: true, after: 1 + r.IntN(12), r: r}
	case 1:
		if s.up && s.disk.NewestSnapshotIfIntact() != 0 && w.canLoseDirectory(s) {
			if size, _ := s.fs.Stat(s.disk.NewestSnapshotFile()); size > 0 {
				w.flipBit(s, s.disk.NewestSnapshotFile(), r.Int64N(size))
			}
		}
	}
	s.fs.SetCapacity(s.fs.UsedBytes() + r.Int64N(1<<10))
	w.sched.after(1_000_000+r.Int64N(6_000_000), func() { s.fs.SetCapacity(1 << 40) })
}

// stallVerifierAndCheckLog stalls the worker that reads the snapshot which stays. The log may go on in the meantime, but a flood
// must not take the space of the next snapshot.
func (s *server) stallVerifierAndCheckLog(verifier *task) {
	us := s.w.params.smallDisks.verifyUs
	before := s.disk.LogCounts().Bytes
	verifier.stalledUntil = s.w.sched.now + us
	s.w.sched.after(us-1, func() {
		if !s.up || s.run != verifier.run {
			return
		}
		if grown := s.disk.LogCounts().Bytes - before; grown > segmentBytes {
			s.w.fail("the log of server %d has grown by %d bytes during a removal, which is more than a segment", s.id, grown)
		}
	})
	s.w.sched.after(us, s.retryStalledSteps)
}

// checkSnapshotRemoval is called before a file is removed. If that is a snapshot which the settings would keep, a later one must be
// good (rule keep-good-snapshots).
func (s *server) checkSnapshotRemoval(name string) {
	z, isSnapshot := snapshot.ParseName(path.Base(name))
	if !isSnapshot || !s.w.params.smallDisks.watched || s.countSnapshotsAfter(z) >= snapshotsKept {
		return
	}
	later, _ := snapshot.List(s.fs, "/data/snap") // countSnapshotsAfter has checked for an error
	if len(later) == 0 || later[0].Zxid == z || snapshot.Verify(s.fs, "/data/snap", path.Base(name)) != nil {
		return // a snapshot that was never installed, or a damaged one
	}
	s.w.trace("server %d gives up the snapshot %s", s.id, z)
	s.w.removals++
	good := false
	for _, info := range later {
		good = good || info.Zxid > z && snapshot.Verify(s.fs, "/data/snap", info.Name) == nil
	}
	if !good {
		s.w.fail("server %d removes the snapshot %s, although all later ones are damaged (keep-good-snapshots)", s.id, z)
	}
	if s.removalCut.armed && s.w.faulty && !s.power.armed {
		s.power, s.removalCut = s.removalCut, powerCut{}
	}
}
