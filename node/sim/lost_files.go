package sim

import (
	"errors"
	"math/rand/v2"
	"slices"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
)

// Operators and their scripts delete or truncate files while a server runs. The server still has everything in memory,
// so it must write those files again, at the latest when it stops
// (rules replace-what-is-damaged, write-only-to-named-files).

// loseFiles deletes, empties or shortens up to three files of a running server. Sometimes the server is stopped soon after.
func (w *World) loseFiles(s *server, r *rand.Rand) {
	if !s.up || !w.canLoseDirectory(s) {
		return
	}
	wasIntact := !s.damaged
	for range 1 + r.IntN(3) {
		name, size := s.randomFile(r)
		if r.IntN(3) == 0 {
			name = s.newestSegment()
			size, _ = s.fs.Stat(name)
		}
		// Spare the lock file, without which the directory is no longer the server's, and temporary files, which are
		// not part of its data yet.
		if size > 0 && name != "/data/lock" && !strings.HasSuffix(name, ".tmp") {
			w.loseFile(s, name, size, r)
			s.fileDamage.singleFileLoss = wasIntact
		}
	}
	if r.IntN(2) == 0 {
		s.later(r.Int64N(200_000), func() { w.restartCleanly(s, r) })
	}
}

func (w *World) loseFile(s *server, name string, size int64, r *rand.Rand) {
	if name == s.newestSegment() {
		s.fileDamage.logEnd = name
	}
	s.noteDamage()
	var err error
	switch r.IntN(3) {
	case 0:
		w.trace("server %d: %s is deleted", s.id, name)
		err = s.fs.Remove(name)
	case 1:
		w.trace("server %d: %s is emptied", s.id, name)
		err = truncate(s.fs, name, 0)
	default:
		w.trace("server %d: %s is cut short", s.id, name)
		err = truncate(s.fs, name, r.Int64N(size))
	}
	if err != nil {
		w.fail("the simulator cannot change %s: %v", name, err)
	}
}

func truncate(fsys vfs.FS, name string, size int64) error {
	f, err := fsys.OpenWrite(name)
	if err != nil {
		return err
	}
	return errors.Join(f.Truncate(size), f.Close())
}

// newestSegment returns the name of the file that holds the end of the log, or "" if there is none.
func (s *server) newestSegment() string {
	names, _ := s.fs.List("/data/log")
	for _, name := range slices.Backward(names) {
		if strings.HasPrefix(name, "log.") {
			return "/data/log/" + name
		}
	}
	return ""
}

// errLogEndLost keeps a server from starting if the end of its log was deleted, and it crashed before it could repair
// that. It stands for an operator who knows of the loss. The server itself could not tell the loss from a torn write
// (docs/operate/damage.md).
var errLogEndLost = errors.New("the end of the log was lost, and the server has crashed before it could write that again")

// lostLogEnd reports whether the log still ends with a file that was deleted or emptied.
func (s *server) lostLogEnd() bool {
	return s.fileDamage.logEnd != "" && s.newestSegment() <= s.fileDamage.logEnd
}

// restartCleanly ends a server as package node does after its workers have ended, and starts it again.
func (w *World) restartCleanly(s *server, r *rand.Rand) {
	if s.power.armed || s.failSyncs || s.descriptors > 0 || s.mayBeSnapshotting() {
		w.killAndRestart(s, r)
		return
	}
	w.trace("server %d stops", s.id)
	wasOnlyDamage := s.fileDamage.singleFileLoss && s.fileDamage.run == s.run
	s.stop()
	needsSnapshot, err := s.disk.RepairBeforeStop()
	saved := true
	if needsSnapshot || r.IntN(2) == 0 {
		var saveErr error
		saved, saveErr = s.disk.WriteSnapshot(s.state.Current(), func() bool { return false })
		err = errors.Join(err, saveErr)
	}
	err = errors.Join(err, s.disk.Close(true))
	// A snapshot cannot replace records that are not applied yet.
	if err == nil && saved && s.state.Applied() == s.disk.LastZxid() && wasOnlyDamage {
		w.check.checkRestartableAfterPowerCut(s, "has stopped without an error")
	}
	s.fs.SimulateProcessDeath()
	w.network.onCrash(s)
	w.restartLater(s, r.Int64N(1_000_000))
}

// checkLostFileRestored waits until a server has noticed a lost file and then reports no more damage. At that point it checks
// that the server could restart.
func (ch *checker) checkLostFileRestored(s *server) {
	if !s.fileDamage.singleFileLoss || s.fileDamage.run != s.run {
		return
	}
	if s.disk.Damage().Err != nil {
		s.fileDamage.noticed = true
	} else if s.fileDamage.noticed {
		ch.checkRestartableAfterPowerCut(s, "reports that it has replaced its damaged files")
	}
}

// checkRestartableAfterPowerCut checks the data directory that a power cut would leave behind now. The server must be able to start
// from it, and it must hold everything that was durable.
func (ch *checker) checkRestartableAfterPowerCut(s *server, what string) {
	o := s.diskOptions()
	o.FS = s.fs.CloneAfterPowerCut(ch.w.randomStream(uint64(ch.w.sched.now)))
	d, _, rec, _, err := disk.Open(o)
	s.fileDamage.singleFileLoss, s.fileDamage.noticed = false, false
	if vfs.IsOutOfResources(err) {
		return
	}
	if err != nil {
		ch.w.fail("server %d %s, but would not start: %v (replace-what-is-damaged)", s.id, what, err)
		return
	}
	_ = d.Close(false)
	if _, truncates := s.history.truncationPoint(); !truncates && rec.Last < s.history.durable.last().zxid {
		ch.w.fail("server %d %s, but its log ends with %s (replace-what-is-damaged)", s.id, what, rec.Last)
	}
	s.fileDamage.logEnd = ""
}
