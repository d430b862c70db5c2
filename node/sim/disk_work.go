package sim

import (
	"errors"
	"math/rand/v2"
	"path"
	"slices"
	"syscall"

	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
)

// powerCut ends a server in the middle of an operation on its disk.
type powerCut struct {
	armed    bool
	after    int // how many more writing operations happen until the power fails
	happened bool
	r        *rand.Rand
}

// armPowerCut makes the power fail at the server's n-th write to its disk from now.
func (s *server) armPowerCut(n int, r *rand.Rand) { s.power = powerCut{armed: true, after: n, r: r} }

// targetedPowerCuts aims power cuts at the rare kinds of disk work: promises, truncations, snapshots from a leader, and
// membership changes.
type targetedPowerCuts struct {
	remaining int // how many of the next such writes get a power cut
	r         *rand.Rand
}

// crashAtRareWrites causes a change of leader or of members, and cuts the power of servers while they store the
// resulting promises, truncations and records.
func (w *World) crashAtRareWrites(s *server, r *rand.Rand) {
	w.check.rareWrites = targetedPowerCuts{remaining: 1 + r.IntN(3), r: r}
	if r.IntN(2) == 0 {
		w.withLeader(func(leader *server) { w.requestRandomReconfig(leader, r) })
	} else {
		w.interruptLeaderLink(s, r)
	}
}

func (t *targetedPowerCuts) maybeCutPower(s *server, op *zab.PersistOp) {
	if t.remaining == 0 || !s.w.faulty || s.power.armed {
		return
	}
	oneIn := 1
	switch op.Kind {
	case zab.PersistAppend:
		if !slices.ContainsFunc(op.Records, isConfigurationRecord) {
			return
		}
	case zab.PersistBarrier:
		return
	case zab.PersistPromise: // promises are so common that they would use up all the power cuts
		oneIn = 8
	case zab.PersistMark, zab.PersistTruncate, zab.PersistInstall:
	}
	if t.r.IntN(oneIn) == 0 {
		t.remaining--
		s.armPowerCut(1+t.r.IntN(10), t.r)
	}
}

// diskFaultHook decides whether an operation on the disk fails.
func (s *server) diskFaultHook(op vfs.Op, name string) error {
	s.checkNoIOOnEventLoop(name)
	if s.power.happened {
		return vfs.ErrPowerCut
	}
	if op == vfs.OpLock && !s.up && s.lostLogEnd() {
		return errLogEndLost
	}
	if op == vfs.OpRemove {
		s.checkSnapshotRemoval(name)
	}
	if s.power.armed && op.ModifiesDisk() {
		s.power.after--
		if s.power.after <= 0 {
			s.w.trace("server %d: the power fails at operation %d on %s", s.id, op, name)
			s.power.happened = true
			return vfs.ErrPowerCut
		}
	}
	if s.failSyncs && op == vfs.OpSync {
		s.syncFailed = true
		s.w.trace("server %d: the disk fails to sync %s", s.id, name)
		return syscall.EIO
	}
	if s.descriptors > 0 && op.OpensFile() && len(s.sockets) >= s.descriptors {
		if s.up {
			s.markFilesUnverified()
		}
		return syscall.EMFILE
	}
	return nil
}

// checkNoIOOnEventLoop is called in every file operation. It checks that the operation does not block the event loop, either
// directly or by holding the state's lock.
func (s *server) checkNoIOOnEventLoop(name string) {
	switch {
	case !s.up || !s.loop.alive():
	case s.loop.running:
		s.w.fail("the event loop of server %d uses the file %s (no-disk-under-a-lock)", s.id, name)
	case !s.state.TryLock():
		s.w.fail("server %d uses the file %s while its state is locked (no-disk-under-a-lock)", s.id, name)
	default:
		s.state.Unlock()
	}
}

// endIfPowerFailed reports whether the power failed during the last step. If so, it ends the process.
func (s *server) endIfPowerFailed() bool {
	if !s.power.happened {
		return false
	}
	s.crashDuringWrite()
	return true
}

func (s *server) crashDuringWrite() {
	r := s.power.r
	s.power = powerCut{}
	if s.up {
		s.w.crashAndRestart(s, r)
		return
	}
	s.run++
	s.fs = s.fs.CloneAfterPowerCut(r)
	s.w.restartLater(s, r.Int64N(1_000_000))
}

func (s *server) diskDelay() int64 {
	if s.slowDisk > 0 {
		return s.w.diskRand.Int64N(s.slowDisk)
	}
	return 50 + s.w.diskRand.Int64N(400)
}

// unfreezeDisk continues the steps that waited for a frozen disk.
func (s *server) unfreezeDisk() {
	s.frozen = false
	for _, do := range s.diskSteps {
		s.w.sched.after(0, do)
	}
	s.diskSteps = nil
}

// crashOnDiskError ends a server whose disk failed (rule failed-sync-is-final). It is a violation if the
// run did not make the disk fail.
func (s *server) crashOnDiskError(err error) {
	s.w.trace("server %d: disk: %v", s.id, err)
	if failedSync := s.syncFailed && errors.Is(err, syscall.EIO); !failedSync && !s.damaged {
		s.w.fail("server %d: disk: %v", s.id, err)
		return
	}
	s.failSyncs = false
	s.w.crashAndRestart(s, s.w.diskRand)
}

// randomFile picks a random file of the data directory.
func (s *server) randomFile(r *rand.Rand) (name string, size int64) {
	var names []string
	for _, dir := range []string{"/data", "/data/log", "/data/snap"} {
		list, err := s.fs.List(dir)
		if err != nil {
			continue
		}
		for _, n := range list {
			names = append(names, path.Join(dir, n))
		}
	}
	if len(names) == 0 {
		return "", 0
	}
	name = names[r.IntN(len(names))]
	size, err := s.fs.Stat(name)
	if err != nil {
		return "", 0
	}
	return name, size
}
