package sim

import (
	"errors"
	"io"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// server is a simulated machine: its disk, and the server process while it is up.
type server struct {
	w   *World
	id  zxid.ServerID
	fs  *vfs.Memory
	run uint64 // changes with every start and stop, which cancels the events scheduled for the previous process

	outsider int // 0 for servers of this cluster; outsiders are numbered from 1, see startServersOfOtherCluster

	isCopy bool // an outsider that runs from a copy of a server's disk; see startClusterOnCopiedDisks
	isPod  bool // like a Kubernetes pod, it sends no node table, and the members do not follow its table

	// State that outlives the process.
	clockBase   int64   // ms
	clockRate   float64 // how fast the monotonic clock runs
	wallOffset  int64   // ms
	secrets     *rand.Rand
	incarnation byte
	table       table  // its node table
	rewritten   table  // the table that the next start reads, if the file has changed since the last start
	reread      table  // the changed table, if the running process has read it
	ownTable    uint64 // the hash of the table that it has last written itself
	omits       bool   // its settings omit a protection
	joins       bool   // started with --join
	token       replica.Token
	damaged     bool // the content of its disk is damaged
	fileDamage  fileDamage
	unusable    bool // it has refused to start because of the damage
	gone        bool // it stays down for good
	broken      bool // it has a fault that never ends
	history     diskHistory
	power       powerCut
	removalCut  powerCut // becomes 'power' when the server next removes a kept snapshot
	failSyncs   bool
	syncFailed  bool     // a sync has failed since the start, which the server may report later
	slowDisk    int64    // the longest duration of a write in µs; 0 means a fast disk
	frozen      bool     // every write waits, as during a snapshot of the virtual machine
	diskSteps   []func() // steps that continue when the disk unfreezes
	hung        bool     // like the field 'frozen', but permanent
	descriptors int      // with this many client connections, it cannot open files; 0 means no limit

	up          bool
	pausedUntil int64
	resumedAt   int64
	pausedSteps []func() // steps that continue when the pause ends
	stalls      stalls
	deviations  deviation.Set                 // the rare protocol situations that it was in after the last step of its event loop
	leadsSince  int64                         // the last time at which it did not serve as leader
	progressOf  map[zab.Incarnation]zxid.Zxid // the highest zxid that each voter's heartbeats have reported
	drainResult *drainResult                  // nil unless it drains
	disk        *disk.Disk
	state       *state.Shared
	engine      *engine.Engine
	clients     *clients.Service
	loop        *task
	logWriter   *task
	transport   *transport
	sockets     []*socket
	inForce     []*zab.Configuration // as of the last commit check
	touchedAt   map[uint64]int64     // when each session was last reported as alive
	answered    []activity           // the requests that it has answered since its last report of sessions
	requests    uint64               // number of operators' requests
}

// options returns the engine's options, as package node would set them.
func (s *server) options() engine.Options {
	random := s.w.randomStream(uint64(s.id)<<16 | s.run)
	o := engine.Options{
		Self: s.w.engineMember(zab.Member{
			ID:      s.id,
			Voter:   !s.row().Observer,
			Vote:    s.w.voteOf(s.id),
			Address: s.row().String(),
		}),
		Joining:         s.joins,
		TableHash:       s.tableHash(),
		ReadTable:       s.reloadEditedTable,
		Random:          random,
		Log:             zerolog.New(io.Discard).Level(zerolog.WarnLevel).Hook(zerolog.HookFunc(s.detectUnfinishedDrain)),
		MinSession:      time.Duration(s.settings().minSessionMs) * time.Millisecond,
		SnapshotRecords: s.settings().snapshotEvery,
		SnapshotBytes:   1 << 30,
		ScrubPause:      2 * time.Second,
		Fail:            s.onFatalError,
		Hooks:           s,
		Refusal:         s.omission,
		Replica: replica.Options{
			ElectionTiming: election.DefaultTiming(),
			ExpiryGranule:  50,
			ApplyCostMax:   s.w.params.applyCost,
			Random:         random,
			Reconfig:       replica.Reconfig{Enabled: true},
			Settings:       treeSettings,
			Reaping:        s.w.params.tenants.reaping(),
			Zab: zab.Options{
				Self:           s.id,
				Incarnation:    zab.Incarnation(s.disk.Identity().Incarnation),
				Table:          s.table,
				TableHash:      s.tableHash(),
				TableRewritten: s.w.params.rewritesTables,
				TableUnedited:  s.ownTable == s.table.hash(),
				Timing:         zab.DefaultTiming(),
				FoundAlone:     1000,
				HistoryBytes:   20_000,
				WindowBytes:    s.w.params.windowBytes,
				WindowRecords:  windowRecords,
				CounterLimit:   s.w.params.counterLimit,
			},
		},
	}
	o.LongLogBytes = s.w.params.longLogBytes
	o.TableDiffers = s.learnOwnHostFromTable
	if p := s.w.params.priorities; p != nil {
		o.Replica.Priority = p[s.id-1]
	}
	if own := s.table.row(s.id); own != nil && own.Address == "" { // as package node does without a node table
		o.Replica.Reconfig.Address = s.defaultRow().String()
	}
	if s.outsider != 0 {
		o.Hooks = nil
	}
	for _, m := range s.table {
		o.Members = append(o.Members, s.w.engineMember(m))
	}
	return o
}

// tableHash returns the hash of the server's node table. It is 0 for a server that has no table, because it joins, is a
// pod or is standalone.
func (s *server) tableHash() uint64 {
	if own := s.table.row(s.id); s.joins || s.isPod || own == nil || own.Address == "" {
		return 0
	}
	return s.table.hash()
}

// configureToJoin does what an operator does with a server that is new to the cluster: start it with --join, so
// that it asks the cluster for its members.
func (s *server) configureToJoin() {
	s.joins = true
	s.table = s.w.firstTable()
	if cfg := s.w.newestCommittedConfig(); cfg != nil {
		s.table = slices.Clone(cfg.Members)
	}
	if only := &s.table[0]; only.Address == "" { // a standalone server has no address in its configuration, so it reports its own
		only.Address = s.w.servers[only.ID-1].defaultRow().String()
	}
	s.table, s.rewritten = slices.DeleteFunc(s.table, func(m zab.Member) bool { return m.ID == s.id }), nil
}

// windowRecords limits what a leader may have in flight to one follower.
const windowRecords = 200

// start boots the server from its disk.
func (s *server) start() {
	s.syncFailed = false
	d, recovered, rec, found, err := disk.Open(s.diskOptions())
	if s.power.happened {
		s.crashDuringWrite()
		return
	}
	if err != nil {
		s.onStartFailure(err)
		return
	}
	s.run++
	if s.rewritten != nil {
		s.table, s.rewritten = s.rewritten, nil
	}
	if s.ownTable != s.table.hash() {
		s.ownTable = 0
	}
	s.reread = nil
	s.up, s.disk = true, d
	s.pausedSteps, s.diskSteps, s.sockets, s.inForce, s.touchedAt = nil, nil, nil, nil, make(map[uint64]int64)
	s.answered = nil
	s.stalls, s.drainResult, s.leadsSince = stalls{}, nil, s.w.sched.now
	s.deviations = 0
	s.progressOf = make(map[zab.Incarnation]zxid.Zxid)
	s.w.trace("server %d starts: applied %s last %s accepted %d replayed %d", s.id, rec.Applied,
		rec.Last, rec.Accepted, found.Replayed)
	if !s.isCopy {
		s.w.check.checkRestart(s, recovered, &rec)
	}
	recovered.Watches = tree.NewWatchRegistry()
	if s.w.params.replays.historyBytes > 0 && s.outsider == 0 {
		s.w.live.installWatcher(recovered.Watches, recovered.Zxid)
	}
	s.state = state.New(recovered)
	s.engine = engine.New(s.options(), d, rec, s.state, s)
	s.clients = clients.New(s.clientOptions(), s.engine, s.state, s)
	s.loop = &task{s: s, run: s.run, name: eventLoop, w: s.engine}
	s.engine.Start(recordingClients{s.clients, s}, func(bool) { s.loop.wake() })
	s.transport = &transport{s: s}
	s.engine.SetTransport(s.transport)
}

// minSessionMs is the shortest timeout of a session.
const minSessionMs = 2000

func (s *server) clientOptions() clients.Options {
	providers, err := auth.New(s.w.params.tenants.authOptions())
	if err != nil {
		s.w.fail("authentication: %v", err)
	}
	boot := s.disk.BootCount()
	return clients.Options{
		Server:             s.id,
		IDs:                clients.LocalSessionIDBase(s.id, s.disk.Identity().Incarnation, boot),
		Auth:               providers,
		Files:              s.engine,
		Settings:           treeSettings,
		MinSessionMs:       s.settings().minSessionMs,
		MaxSessionMs:       s.settings().maxSessionMs,
		HandshakeTimeout:   2 * time.Second,
		FrameBytesMax:      wire.FrameBytesMax,
		OutstandingMax:     s.w.params.outstanding,
		RequestsPerClient:  s.w.params.requests,
		Throttle:           s.w.params.throttle,
		ReplayEvents:       s.w.params.replays.byDefault,
		UnreadBytesMax:     s.w.params.unreadBytesMax,
		ResultHistoryBytes: s.resultHistoryBytes(),
		CheapResults:       s.id != 2, // clients move between both kinds of history
		StepBytes:          s.settings().stepBytes,
		LongBytes:          s.w.params.longBytes,
		CostlySteps:        1,
		Senders:            s.w.params.senders,
		LocalSessions:      clients.LocalSessions{Enabled: s.w.params.localSessions, Upgrade: true},
		Operators:          auth.AdminAddresses{netip.MustParsePrefix(operatorAddress + "/32")},
		Log:                zerolog.Nop(),
	}
}

func (s *server) core() *zab.Core { return s.engine.Replica().Core() }

// isCoreServing reports whether the server is part of a working cluster. That is also true for a removed
// server that was invited again, although it serves no clients.
func (s *server) isCoreServing() bool { return s.up && s.core().Serving() }

func (s *server) serving() bool { return s.up && s.state.Mode() == state.ReadWrite }

// mustAnswer reports whether this server must answer its clients, because no fault excuses it.
func (s *server) mustAnswer() bool { return s.w.faultFree && s.healthy() }

// mustNotDisconnect reports whether this server must keep its connections open, because no fault excuses it.
func (s *server) mustNotDisconnect() bool {
	return (s.w.faultFree || s.w.mustStayConnected) && s.healthy()
}

func (s *server) healthy() bool {
	return !s.broken && !s.engine.Stopping() && (s.serving() || s.mustKeepClients())
}

// snapshotsKept is how many snapshots a server keeps.
const snapshotsKept = 2

// segmentBytes is the size of a segment of the log.
const segmentBytes = 8 << 10

func (s *server) diskOptions() disk.Options {
	var inc [16]byte
	inc[0], inc[1] = byte(s.id), s.incarnation+1
	if s.outsider != 0 {
		inc = s.outsiderIncarnation()
	}
	return disk.Options{
		FS:            vfs.Faulty{Base: s.fs, Hook: s.diskFaultHook},
		Dir:           "/data",
		Server:        s.id,
		Incarnation:   inc,
		SegmentBytes:  segmentBytes,
		SnapshotsKept: snapshotsKept,
		ImageNodes:    s.w.params.imageNodes,
		HistoryBytes:  s.watchHistoryBytes(),
		DiskSpace:     s.diskSpaceOptions(),
	}
}

// onStartFailure handles a server that does not start. That is a violation, unless the server is a copy, or the run has
// damaged its disk or made the disk fail.
func (s *server) onStartFailure(err error) {
	s.run++
	s.w.trace("server %d does not start: %v", s.id, err)
	switch {
	case s.isCopy:
		s.onDiskCloneFailed(err)
	case s.damaged:
		s.unusable = true
		r := s.w.randomStream(uint64(s.id)<<20 | s.run)
		s.w.sched.after(1_000_000, func() { s.w.replaceDirOfUnstartable(s, r) })
		s.fs = s.fs.CloneAfterPowerCut(r)
	case s.failSyncs || vfs.IsOutOfResources(err):
		s.failSyncs = false
		s.fs = s.fs.CloneAfterPowerCut(s.w.diskRand)
		s.w.restartLater(s, 1_000_000)
	default:
		s.w.fail("server %d does not start: %v", s.id, err)
	}
}

// onFatalError handles a fatal error of the engine.
func (s *server) onFatalError(err error) {
	var table *replica.MisconfiguredError
	var learned *learnedHostError
	switch {
	case errors.As(err, &learned):
		s.later(0, func() { s.restartAs(learned.host) })
	case s.isCopy:
		s.onDiskCloneFailed(err)
	case s.power.happened: // the end of the current step handles it
	case errors.As(err, &table):
		// This server bootstrapped the cluster alone, the cluster grew, and then the server lost its disk. An operator
		// starts it again with --join.
		s.w.trace("server %d: %v", s.id, err)
		s.configureToJoin()
		s.w.crashAndRestart(s, s.w.diskRand)
	default:
		s.crashOnDiskError(err)
	}
}

// canStart reports whether the server could start from its disk. It does not start it.
func (s *server) canStart() bool {
	o := s.diskOptions()
	o.FS = s.fs.CloneAfterPowerCut(s.w.diskRand)
	d, _, _, _, err := disk.Open(o)
	if err == nil {
		_ = d.Close(false)
	}
	return err == nil
}

// stop ends the process.
func (s *server) stop() {
	s.up = false
	s.run++
	s.power.armed = false
	for _, sock := range s.sockets {
		sock.onServerExit()
	}
}

func (s *server) dataDirIncarnation() [16]byte {
	if s.disk == nil {
		return [16]byte{}
	}
	return s.disk.Identity().Incarnation
}

// later schedules a function. It is not called if the server's process has ended by then.
func (s *server) later(us int64, do func()) {
	run := s.run
	s.w.sched.after(us, func() {
		if s.up && s.run == run {
			do()
		}
	})
}

// pause stops the process, as SIGSTOP does.
func (s *server) pause(until int64) {
	s.pausedUntil = max(s.pausedUntil, until)
	s.w.sched.after(until-s.w.sched.now, func() {
		if s.w.sched.now >= s.pausedUntil {
			s.resume()
		}
	})
}

// resume ends a pause.
func (s *server) resume() {
	s.pausedUntil, s.resumedAt = 0, s.w.sched.now
	stopped := s.pausedSteps
	s.pausedSteps = nil
	for _, do := range stopped {
		s.w.sched.after(0, do)
	}
}

func (s *server) paused() bool { return s.pausedUntil > s.w.sched.now }

// runInLoop runs f on the event loop, as an operator's request does.
func (s *server) runInLoop(f func(*replica.Replica)) {
	if s.up {
		s.engine.RunInLoop(f)
	}
}

// forceElectionResult stands in for the result of an election; see mode Oracle. It tells the server either to lead, or to follow
// the server with the given number.
func (s *server) forceElectionResult(lead bool, to zxid.ServerID) {
	s.runInLoop(func(r *replica.Replica) {
		core := r.Core()
		if core.Role() != zab.Looking || !core.Voter() && lead {
			return
		}
		if lead {
			core.Lead()
		} else if to != s.id {
			core.Follow(to)
		}
	})
}
