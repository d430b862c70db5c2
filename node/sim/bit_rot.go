package sim

import (
	"math/rand/v2"
	"strings"

	"github.com/zabkeeper/zabkeeper/storage/snapshot"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/storage/wal"
	"github.com/zabkeeper/zabkeeper/zab/record"
)

// flipBits flips bits in a file that was durable, often the leader's. A server that keeps running must replace the file
// by itself (rule replace-what-is-damaged). The simulated operators step in only if a server no longer starts.
func (w *World) flipBits(s *server, r *rand.Rand) {
	if r.IntN(3) == 0 {
		w.withLeader(func(leader *server) { s = leader })
	}
	if !s.up || !s.engine.IsLogSealed() || s.failSyncs || !w.canLoseDirectory(s) {
		return // for example, damage to an unsealed last write would look like a torn write
	}
	// A power cut must not remove the seal, the mark that the log is durable. Simulated logs are rarely idle for long
	// enough that the server syncs the seal itself, so sync it now.
	if err := s.disk.SealLog(0); s.endIfPowerFailed() || err != nil {
		return
	}
	name, size := s.randomFile(r)
	if size == 0 {
		return
	}
	flips := 1 // only one flip in a log, because damage in a single place can always be told from a torn write
	if strings.HasPrefix(name, "/data/snap/") {
		flips += r.IntN(3)
	}
	for range flips {
		w.flipBit(s, name, r.Int64N(size))
	}
	if r.IntN(3) == 0 {
		w.crashAndRestart(s, r)
	}
}

// flipBit flips a bit of a running server's file.
func (w *World) flipBit(s *server, name string, at int64) {
	w.trace("server %d: byte %d of %s rots", s.id, at, name)
	if err := s.fs.FlipBit(name, at); err != nil {
		w.fail("corrupt: %v", err)
	}
	s.noteDamage()
}

// fileDamage describes the damage to a server's files.
type fileDamage struct {
	// These are server.run and the number of scrubs at the time when the files were last damaged or could not be
	// opened.
	run, scrubs uint64

	// singleFileLoss is set if all damage comes from one call of loseFiles, and the server has been able to open its
	// files ever since.
	singleFileLoss bool
	noticed        bool   // the server has noticed that loss
	logEnd         string // the last segment that was deleted or emptied while it was the newest
}

func (s *server) noteDamage() {
	s.damaged = true
	s.markFilesUnverified()
}

// markFilesUnverified notes that the server may have overlooked damage until now.
func (s *server) markFilesUnverified() {
	s.fileDamage = fileDamage{run: s.run, scrubs: s.engine.Counters.Scrubs.Load(), logEnd: s.fileDamage.logEnd}
}

// verifyFilesOnceScrubbed verifies the files of a damaged server, once the server has scrubbed them all and reports no more damage.
func (w *World) verifyFilesOnceScrubbed(s *server) {
	if !s.damaged || !s.up {
		return
	}
	scrubs := s.engine.Counters.Scrubs.Load()
	if s.run == s.fileDamage.run {
		scrubs -= s.fileDamage.scrubs
	}
	if scrubs < 2 || s.disk.Damage().Err != nil { // the first scrub may have begun before the damage
		return
	}
	s.damaged, s.fileDamage = false, fileDamage{}
	if err := verifyFiles(s.fs); err != nil {
		w.fail("server %d overlooks damage: %v (replace-what-is-damaged)", s.id, err)
	}
	w.trace("server %d is whole again", s.id)
}

func verifyFiles(fsys vfs.FS) error {
	list, err := snapshot.List(fsys, "/data/snap")
	for i := 0; err == nil && i < len(list); i++ {
		err = snapshot.Verify(fsys, "/data/snap", list[i].Name)
	}
	if err == nil {
		_, _, err = wal.ForEachCommittedRecord(fsys, "/data/log", func(record.Record) error { return nil })
	}
	return err
}

// replaceDirOfUnstartable replaces the data directory of a damaged server that does not start, as soon as the cluster can do without it.
func (w *World) replaceDirOfUnstartable(s *server, r *rand.Rand) {
	if w.err != nil || !s.damaged || s.up || !s.unusable {
		return
	}
	if !w.canLoseDirectory(s) {
		w.sched.after(1_000_000, func() { w.replaceDirOfUnstartable(s, r) })
		return
	}
	w.replaceDirectory(s)
	w.restartLater(s, 1000)
}
