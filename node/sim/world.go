package sim

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"runtime/debug"
	"strconv"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/storage/vfs"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// World is one simulated cluster.
type World struct {
	seed          uint64
	mode          Mode
	params        parameters
	planned       []Fault
	sched         schedule
	network       *network
	servers       []*server
	clients       []*client
	others        []*client       // clients with special users (see the type workload), which do not use clientModel
	sessionHolder *client         // the client in the field 'others' that only holds a short session; may be nil
	tables        []table         // the node tables that operators have written
	puller        *backupWorkload // nil unless the run has a backup
	migrator      *migrator       // nil unless the run begins with a migration
	check         *checker
	changes       changes
	live          liveEvents
	pauses        pauses
	format        formatSwitch
	err           error
	lines         []string
	hash          uint64

	outsiders        []*server // servers of another cluster
	outsidersStarted int
	copies           []*server // machines that run from copies of the servers' disks

	conditions conditions
	proofs     map[proofKey][]byte

	// One random stream for each purpose, so that a change in one does not shift the others.
	netRand, diskRand, operatorRand, clientRand, stepRand, sidecarRand *rand.Rand

	reconfiguresUntil int64  // until then, a request to change the members may still be on its way to the logs
	lostAddress       string // the server_port of a machine that was replaced, where nothing answers any more

	faulty            bool  // faults may happen now
	faultFree         bool  // everything has healed, so no request may fail any more
	faultFreeSince    int64 // when faultFree was set; timeouts of earlier requests count from then
	mustStayConnected bool  // requests may wait, but no server may close a connection
	clientsIdle       bool  // the clients that check their replies send only pings
	healedAt          int64 // when the faults, or the last single-fault test, ended; 0 before that
	events            int
	crashed           int
	removals          int // kept snapshots that servers have removed from full disks
	faults            map[string]int
	slowness          []int64 // additional delay of each server's steps in µs, in Priority mode
}

// Result is the result of a run.
type Result struct {
	Seed        uint64
	Mode        Mode
	Err         error
	Trace       []string
	TraceHash   uint64
	Plan        []Fault
	FailedAt    float64 // simulated seconds until the failure
	Seconds     float64
	Events      int
	Writes      int // answered operations
	Established int
	Crashes     int
	Installed   int // snapshots received
	Clients     int
	Faults      map[string]int
	Reach       deviation.Tally // how often leaders were in each rare situation of the protocol

	pauses       pauses
	moves        int
	keeperRounds int

	pulledRecords, pulledSnapshots int
	removals                       int
}

// randomStream returns the random generator with this number for the run's seed.
func (w *World) randomStream(stream uint64) *rand.Rand { return rand.New(rand.NewPCG(w.seed, stream)) }

// newWorld returns a World that has only its parameters. World.build then creates its servers and clients.
func newWorld(seed uint64, o Options) *World {
	w := &World{
		seed:    seed,
		mode:    o.Mode,
		faults:  make(map[string]int),
		proofs:  make(map[proofKey][]byte),
		changes: changes{},
	}
	if w.mode == "" {
		w.mode = Safety
	}
	w.netRand, w.diskRand, w.operatorRand, w.clientRand, w.stepRand = w.randomStream(1), w.randomStream(2), w.randomStream(6),
		w.randomStream(4), w.randomStream(9)
	w.sidecarRand = w.randomStream(64)
	w.params = w.randomParameters(o)
	return w
}

// Run simulates one seed to its end.
func Run(seed uint64, o Options) Result {
	w := newWorld(seed, o)
	w.params.timing = w.randomTiming()
	w.params.throttle = w.randomThrottle()
	w.params.longBytes = []int{0, 48}[w.randomStream(62).IntN(2)]
	w.params.senders = 1 + w.randomStream(68).IntN(4)
	w.params.replays = w.randomReplays()
	w.params.smallDisks = w.randomSmallDisks()
	w.params.observes = w.shouldStartWithObserver()
	w.params.settings = w.randomSettings()
	w.chooseSidecars()
	w.chooseTenants()
	w.build()
	if w.params.replays.historyBytes > 0 {
		w.startListeners()
	}
	if w.params.tenants.present {
		w.startTenants()
	}
	w.maybeStartFormatUpgrade()
	w.maybeStartBackup()
	if w.params.sidecars.resultBytes > 0 {
		w.assignSidecars()
	}
	if w.mode == Lasting {
		w.runWithoutFaults()
	}
	w.faulty = true
	w.schedulePlan(o.Keep)
	w.startModeSpecificFaults()
	w.run(w.params.faultyUs)
	w.endFaultsAndCheckRecovery()
	res := Result{
		Seed:         seed,
		Mode:         w.mode,
		Err:          w.err,
		Trace:        w.lines,
		TraceHash:    w.hash,
		Plan:         w.planned,
		Seconds:      float64(w.sched.now) / 1e6,
		Events:       w.events,
		Writes:       w.check.replies,
		Established:  w.check.established,
		Crashes:      w.crashed,
		Installed:    w.check.snapshots,
		Clients:      len(w.clients),
		Faults:       w.faults,
		Reach:        w.check.reach,
		pauses:       w.pauses,
		moves:        w.check.moves,
		keeperRounds: w.format.rounds,
		removals:     w.removals,
	}
	if w.puller != nil {
		res.pulledRecords, res.pulledSnapshots = w.puller.records, w.puller.snapshots
	}
	if w.err != nil {
		res.FailedAt = res.Seconds
	}
	return res
}

// build creates the servers and clients and starts them.
func (w *World) build() {
	w.network, w.check = newNetwork(w), newChecker(w)
	clocks := w.randomStream(7)
	for i := range w.params.servers + w.params.spares {
		s := &server{
			w:         w,
			id:        zxid.ServerID(i + 1),
			fs:        vfs.NewMemory(),
			secrets:   w.randomStream(uint64(100 + i)),
			clockBase: clocks.Int64N(1_000_000),
			clockRate: 1 + w.params.driftMax*(2*clocks.Float64()-1),
		}
		w.servers = append(w.servers, s)
		w.slowness = append(w.slowness, 0)
	}
	if w.mode == Lasting {
		w.chooseConditions(w.randomStream(14))
	}
	initial := w.firstTable()
	if w.params.editsTables && len(initial) == 1 {
		initial[0].Address = "" // a standalone server
	}
	for i, s := range w.servers {
		s.table = initial
		s.joins = i >= w.params.servers
		if s.joins {
			s.table = w.firstTable() // the table has the addresses at which it reaches the first servers
		}
		s.start()
	}
	for i := range w.params.clients {
		w.clients = append(w.clients, w.newConnectingClient(i, clientAddress))
	}
	if w.params.migrates {
		w.startMigration()
	}
	w.sched.after(1_000_000, w.everySecond)
}

// newConnectingClient returns a client that begins to connect.
func (w *World) newConnectingClient(n int, address string) *client {
	c := &client{w: w, n: n, address: address, timeoutMs: w.params.sessionMs, waitsForever: n%2 == 1}
	c.user = c
	if w.mode != Lasting && !w.params.migrates {
		c.timeoutMs = []int32{minSessionMs, sessionTimeoutMs, sessionTimeoutMs, 18_000}[w.clientRand.IntN(4)]
	}
	if w.params.settings != nil && c.timeoutMs == patientTimeoutMs {
		c.timeoutMs = longSessionMs
	}
	w.sched.after(int64(n)*1000, c.doNextAction)
	w.sched.after(int64(n)*1000, c.pingPeriodically)
	return c
}

// startModeSpecificFaults starts what is special to the mode.
func (w *World) startModeSpecificFaults() {
	switch w.mode {
	case Oracle:
		w.network.dead[electionPort] = true
		w.sched.after(100_000, w.forceRandomElectionResult)
	case Priority:
		w.shuffleSpeeds()
	case Safety, Liveness, Lasting:
	}
}

// everySecond runs the more expensive checks, and lets operators look after their cluster.
func (w *World) everySecond() {
	w.inviteNonMembers()
	for _, s := range w.servers {
		s.rewriteTable()
		w.verifyFilesOnceScrubbed(s)
		if s.up {
			s.disk.MeasureFreeSpace()
		}
	}
	w.check.checkEphemerals()
	w.check.checkMovedSessionConnsClosed()
	w.check.checkPausesEnd()
	w.check.checkSilentSessionsExpire()
	w.check.checkOlderCopiesRefused()
	w.sched.after(1_000_000, w.everySecond)
}

// forceRandomElectionResult replaces the election in Oracle mode: it tells a random server to lead, or to follow some
// other server.
func (w *World) forceRandomElectionResult() {
	if !w.faulty {
		return
	}
	w.sched.after(w.params.adviceUs+w.operatorRand.Int64N(10*w.params.adviceUs), w.forceRandomElectionResult)
	s := w.servers[w.operatorRand.IntN(len(w.servers))]
	to := w.servers[w.operatorRand.IntN(len(w.servers))]
	for _, o := range w.servers {
		if o.up && o.core().IsLeader() && w.operatorRand.IntN(2) == 0 {
			to = o
		}
	}
	lead := w.operatorRand.IntN(3) == 0
	s.forceElectionResult(lead, to.id)
}

// shuffleSpeeds changes the speeds of the servers a few times in a run.
func (w *World) shuffleSpeeds() {
	if !w.faulty {
		clear(w.slowness)
		return
	}
	for i, rank := range w.operatorRand.Perm(len(w.servers)) {
		w.slowness[i] = int64(rank*rank) * w.operatorRand.Int64N(2_000)
	}
	w.sched.after(w.params.faultyUs/8+w.operatorRand.Int64N(w.params.faultyUs/2), w.shuffleSpeeds)
}

func (w *World) failed() bool { return w.err != nil }

func (w *World) fail(format string, args ...any) {
	if w.err == nil {
		w.err = fmt.Errorf("seed %d mode %s at %.6f s: %s", w.seed, w.mode, float64(w.sched.now)/1e6,
			fmt.Sprintf(format, args...))
		w.trace("FAILED: %v", w.err)
	}
}

// traceLinesMax limits how much of the trace is kept. The hash covers all of it.
const traceLinesMax = 4000

func (w *World) trace(format string, args ...any) {
	line := strconv.FormatFloat(float64(w.sched.now)/1e6, 'f', 6, 64) + " " + fmt.Sprintf(format, args...)
	h := fnv.New64a()
	_, _ = h.Write([]byte(line))
	w.hash = w.hash*1099511628211 ^ h.Sum64()
	if len(w.lines) >= traceLinesMax {
		w.lines = append(w.lines[:0], w.lines[traceLinesMax/2:]...)
	}
	w.lines = append(w.lines, line)
}

func (w *World) run(us int64) {
	defer func() {
		// A failed assertion in the code under test is a violation like any other.
		if p := recover(); p != nil {
			w.lines = append(w.lines, string(debug.Stack()))
			w.fail("assertion: %v", p)
		}
	}()
	end := w.sched.now + us
	for w.err == nil && w.sched.now < end && w.sched.step() {
		w.events++
	}
}
