package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab"
)

// faults are the kinds of faults. Every run leaves some of them out, so that each kind also occurs without the others
// (swarm testing). Changing their order changes the run that a seed produces.
var faults = []struct {
	kind string
	do   func(w *World, s *server, r *rand.Rand)
}{
	{"crash", (*World).crashAndRestart},
	{"kill", (*World).killAndRestart},
	{"crash leader", func(w *World, _ *server, r *rand.Rand) {
		w.withLeader(func(s *server) { w.crashAndRestart(s, r) })
	}},
	{"crash all", func(w *World, _ *server, r *rand.Rand) {
		if r.IntN(3) == 0 {
			for _, s := range w.servers {
				w.crashAndRestart(s, r)
			}
		}
	}},
	{"crash in a write", func(_ *World, s *server, r *rand.Rand) { s.armPowerCut(1+r.IntN(40), r) }},
	{"crash in a start", func(w *World, s *server, r *rand.Rand) {
		w.crashAndRestart(s, r)
		s.armPowerCut(1+r.IntN(30), r)
	}},
	{"pause", func(w *World, s *server, r *rand.Rand) { s.pause(w.sched.now + r.Int64N(5_000_000)) }},
	{"pause leader", func(w *World, _ *server, r *rand.Rand) {
		w.withLeader(func(s *server) { s.pause(w.sched.now + r.Int64N(8_000_000)) })
	}},
	{"partition", func(w *World, _ *server, r *rand.Rand) { w.network.partition(r) }},
	{"heal", func(w *World, _ *server, _ *rand.Rand) { w.endFaults() }},
	{"reset", func(w *World, _ *server, r *rand.Rand) { w.network.breakRandomLink(r, 0) }},
	{"half-open", func(w *World, _ *server, r *rand.Rand) { w.network.breakRandomLink(r, r.Int64N(10_000_000)) }},
	{"lost records", func(w *World, _ *server, r *rand.Rand) { w.network.dropRecordsOnRandomLink(r) }},
	{"clog", func(w *World, s *server, r *rand.Rand) {
		to := w.servers[r.IntN(len(w.servers))]
		w.network.clogged[direction{s.id, to.id}] = w.sched.now + r.Int64N(5_000_000)
	}},
	{"flap", func(w *World, s *server, r *rand.Rand) { w.network.flap(s, w.sched.now+r.Int64N(6_000_000)) }},
	{"loss", func(w *World, _ *server, r *rand.Rand) {
		w.network.lossPct, w.network.delayMax = r.IntN(30), 1000+r.Int64N(60_000)
	}},
	{"slow disk", func(_ *World, s *server, r *rand.Rand) { s.slowDisk = 1000 + r.Int64N(1_000_000) }},
	{"frozen disk", func(w *World, s *server, r *rand.Rand) {
		s.frozen = true
		w.sched.after(r.Int64N(12_000_000), s.unfreezeDisk)
	}},
	{"failed sync", func(_ *World, s *server, _ *rand.Rand) { s.failSyncs = true }},
	{"full disk", func(w *World, s *server, r *rand.Rand) {
		s.fs.SetCapacity(s.fs.UsedBytes() + r.Int64N(16<<10))
		w.sched.after(1_000_000+r.Int64N(8_000_000), func() { s.fs.SetCapacity(1 << 40) })
	}},
	{"no descriptors", func(w *World, s *server, r *rand.Rand) {
		s.descriptors = 1 + r.IntN(1+len(s.sockets))
		w.sched.after(1_000_000+r.Int64N(8_000_000), func() { s.descriptors = 0 })
	}},
	{"rot", (*World).flipBits},
	{"wipe", (*World).wipeDataDir},
	{"swapped directories", func(w *World, s *server, r *rand.Rand) {
		w.swapDirectories(s, w.servers[r.IntN(len(w.servers))], r)
	}},
	{"clock", func(_ *World, s *server, r *rand.Rand) { s.wallOffset += r.Int64N(7_200_000) - 3_600_000 }},
	{"members", (*World).requestRandomReconfig},
	{"hand over", func(_ *World, s *server, _ *rand.Rand) {
		s.runInLoop(func(r *replica.Replica) { r.TransferLeadership(0) })
	}},
	{"call election", func(_ *World, s *server, _ *rand.Rand) {
		s.runInLoop(func(r *replica.Replica) { r.CallElection() })
	}},
	{"break at barriers", (*World).interruptResendBarriers},
	{"renewal beside a leader", (*World).renewEpochWhileOtherLeads},
	{editsTables, (*World).editTables},
	{outsiders, (*World).startServersOfOtherCluster},
	{drains, (*World).drainRandomServers},
	{stalledWorker, (*World).stallWorker},
	{stalledLoop, (*World).stallLoop},
	{heldUpLink, (*World).delayLink},
	{secondMachine, (*World).replaceRunningVoter},
	{lostFiles, (*World).loseFiles},
	{turningPoint, (*World).crashAtRareWrites},
	{copiedDisks, (*World).startClusterOnCopiedDisks},
	{cutOffSidecars, (*World).cutOffSidecar},
	{fillingDisk, (*World).fillDisk},
}

// These faults happen in some seeds only, and are not chosen with the others.
const (
	editsTables    = "tables"
	outsiders      = "strangers"
	drains         = "drain"
	stalledWorker  = "stalled worker"
	stalledLoop    = "stalled loop"
	heldUpLink     = "held-up link"
	secondMachine  = "second machine"
	lostFiles      = "lost files"
	turningPoint   = "turning point"
	copiedDisks    = "copied disks"
	cutOffSidecars = "cut-off sidecar"
	fillingDisk    = "filling disk"
)

var plannedSeparately = []string{editsTables, outsiders, drains, stalledWorker, stalledLoop, heldUpLink, secondMachine, lostFiles, turningPoint,
	copiedDisks, cutOffSidecars, fillingDisk}

// withLeader calls do with a server that leads, if there is one.
func (w *World) withLeader(do func(s *server)) {
	i := slices.IndexFunc(w.servers, func(s *server) bool { return s.serving() && s.core().IsLeader() })
	if i >= 0 {
		do(w.servers[i])
	}
}

// endFaults ends these ongoing faults: partitions, message loss, stalls, slow, frozen and full disks, and a lack of file
// descriptors.
func (w *World) endFaults() {
	w.network.heal()
	w.network.lossPct, w.network.delayMax = 0, 1000
	for _, s := range w.servers {
		s.slowDisk, s.descriptors = 0, 0
		s.unfreezeDisk()
		s.endStalls()
		s.fs.SetCapacity(1 << 40)
	}
	for _, c := range w.clients {
		c.cutOffUntil = 0
	}
}

// crashAndRestart cuts a server's power. Writes that were not synced may be lost. The server restarts after
// a while.
func (w *World) crashAndRestart(s *server, r *rand.Rand) {
	if !s.up {
		return
	}
	w.crashed++
	w.trace("server %d crashes", s.id)
	s.stop()
	s.fs = s.fs.CloneAfterPowerCut(r)
	w.network.onCrash(s)
	w.restartLater(s, r.Int64N(3_000_000))
}

// killAndRestart ends a process but not its machine. Its writes are in the page cache, and may still be lost
// later if they were not synced.
func (w *World) killAndRestart(s *server, r *rand.Rand) {
	if !s.up {
		return
	}
	w.crashed++
	w.trace("server %d is killed", s.id)
	s.stop()
	s.fs.SimulateProcessDeath()
	w.network.onCrash(s)
	back := r.Int64N(1_000_000)
	w.restartLater(s, back)
	if r.IntN(2) == 0 {
		// Cut the power before the new process has synced what it found in the page cache.
		w.sched.after(back+r.Int64N(200_000), func() { w.crashAndRestart(s, r) })
	}
}

func (w *World) restartLater(s *server, us int64) {
	down := s.run
	w.sched.after(us, func() {
		if w.err == nil && !s.up && s.run == down && !s.gone {
			s.start()
		}
	})
}

// canLoseDirectory reports whether the cluster can do without the data directory of s. The fault model lets a minority
// of the directories be lost at a time, and a further directory only after the cluster has admitted the replacement of
// the previous one.
func (w *World) canLoseDirectory(s *server) bool {
	if w.sched.now < w.reconfiguresUntil || w.network.twins != nil {
		return false
	}
	for _, o := range w.servers {
		if o == s {
			continue
		}
		if !o.up || o.damaged || o.core().Configuration() == nil {
			return false
		}
		for _, cfg := range o.core().InForce() {
			forgotten := false
			others := isQuorum(cfg, func(m *zab.Member) bool {
				p := w.servers[m.ID-1]
				forgotten = forgotten || p != s && m.Incarnation != p.dataDirIncarnation()
				return p != s
			})
			if forgotten || !others {
				return false
			}
		}
	}
	tables := slices.Clone(w.tables) // the members may later change to any of these node tables
	for _, o := range w.servers {
		if o.rewritten != nil {
			tables = append(tables, o.table, o.rewritten)
		}
	}
	for _, t := range tables {
		if !isQuorum(&zab.Configuration{Members: t}, func(m *zab.Member) bool { return m.ID != s.id }) {
			return false
		}
	}
	return len(w.servers) > 1
}

// wipeDataDir empties a data directory, as if the disk was replaced.
func (w *World) wipeDataDir(s *server, r *rand.Rand) {
	if !w.canLoseDirectory(s) {
		return
	}
	w.crashAndRestart(s, r)
	w.replaceDirectory(s)
}

// replaceDirectory does what an operator does with a damaged data directory: start the server
// without it and let it join.
func (w *World) replaceDirectory(s *server) {
	w.trace("server %d loses its data directory", s.id)
	w.check.archiveLog(s)
	s.fs, s.disk = vfs.NewMemory(), nil
	s.incarnation++
	s.ownTable = 0
	s.damaged, s.unusable, s.fileDamage = false, false, fileDamage{}
	s.configureToJoin()
}

// swapDirectories tries to start two servers on each other's data directories. Both must refuse.
// Then it swaps the directories back.
func (w *World) swapDirectories(a, b *server, r *rand.Rand) {
	if a == b || a.damaged || b.damaged || !a.up || !b.up {
		return
	}
	w.crashAndRestart(a, r)
	w.crashAndRestart(b, r)
	a.fs, b.fs = b.fs, a.fs
	for _, s := range []*server{a, b} {
		if s.canStart() {
			w.fail("server %d starts with another server's data directory", s.id)
		}
	}
	a.fs, b.fs = b.fs, a.fs
}
