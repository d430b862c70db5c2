package sim

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/node/clients"
)

// Mode is a kind of run.
type Mode string

// The modes.
const (
	// Safety: every kind of fault, and healing at random. At the end all servers must serve.
	Safety Mode = "safety"
	// Liveness: at the end only a quorum is healthy, and all other servers stay broken for good. The quorum must serve
	// nevertheless.
	Liveness Mode = "liveness"
	// Oracle: the election is replaced by arbitrary advice. Any server may be told to lead or
	// to follow at any time, and safety must not depend on it.
	Oracle Mode = "oracle"
	// Priority: the servers run at very different speeds, which change a few times in a run.
	Priority Mode = "priority"
	// Lasting: distance, narrow links and slow disks last for the whole run. The cluster must work without an election
	// before the faults begin, and again at the end, when the disks of a minority hang.
	Lasting Mode = "lasting"
)

// Modes returns all modes.
func Modes() []Mode { return []Mode{Safety, Liveness, Oracle, Priority, Lasting} }

// ParseMode returns the mode of that name.
func ParseMode(name string) (Mode, error) {
	if m := Mode(name); slices.Contains(Modes(), m) {
		return m, nil
	}
	var names []string
	for _, m := range Modes() {
		names = append(names, string(m))
	}
	return "", fmt.Errorf("unknown mode %q; use one of %s", name, strings.Join(names, ", "))
}

// Options are the options of a run. Zero values are derived from the seed.
type Options struct {
	Mode    Mode // Safety if empty
	Clients int
	Seconds float64 // simulated seconds with faults
	// Keep lists the numbers of the planned faults that should happen. If it is nil, all of them happen.
	Keep []int
}

// parameters are derived from the seed of a run.
type parameters struct {
	servers        int // servers that bootstrap the cluster
	spares         int // servers that can join later
	clients        int
	faultyUs       int64 // simulated microseconds with faults
	thinkUs        int64 // the average time between a client's requests
	snapshotEvery  int   // records between two snapshots
	longLogBytes   int64 // see engine.Options
	counterLimit   uint32
	driftMax       float64 // the largest relative error of each server's clock rate
	adviceUs       int64   // minimum time between two pieces of the oracle's advice
	migrates       bool    // the cluster begins as a copy of another one
	editsTables    bool    // operators edit the node tables
	priorities     []uint8 // the election priority of each server; nil if no priorities are set
	rewritesTables bool    // servers update their tables when the members change

	// Clients and their connections:
	pipeline, burst    int // requests in flight, and requests sent at once
	disconnectEvery    int // a client drops its connection once in this many actions, on average
	receiveBufferBytes int // size of a client's receive buffer in bytes
	readUs             int // the longest time that a client takes to read what has arrived
	localSessions      bool
	sessionMs          int32

	// The servers' limits and workers:
	stepBytes, requests, outstanding int
	windowBytes                      int    // the bytes that a leader may have in flight to one follower
	slowKind                         string // the kind of worker that is always slow; "" if there is none
	imageNodes                       int
	senders                          int   // sender workers per server; 0 means one
	longBytes                        int   // the length from which a reply counts as long; see clients.Options
	unreadBytesMax                   int64 // 0 means no limit
	replays                          replays
	sidecars                         sidecars
	tenants                          tenants
	smallDisks                       smallDisks
	throttle                         clients.Throttle
	settings                         []settings // of each server; nil if all have those of the run
	observes                         bool       // the last of the first servers is an observer in the first node table

	timing
}

// timing says how long things take beyond the usual delays. Scenarios leave it zero; every random run chooses it.
type timing struct {
	applyCost  int   // how much work the event loop may spend on applying records in one step; 0 means the default
	applyUs    int64 // how long the event loop is busy with each record that it applies
	oneWayUs   int64 // the one-way latency between any two servers; at 1 ms or more, followers commit in pairs with their leader
	overtaking bool  // pings and pongs overtake the other messages of a link
}

func (w *World) randomTiming() timing {
	r := w.randomStream(51)
	t := []timing{{}, {applyCost: 20, applyUs: 100}, {applyCost: 1, applyUs: 1_000}}[r.IntN(3)]
	t.oneWayUs = []int64{0, 0, 1_500}[r.IntN(3)]
	t.overtaking = r.IntN(4) > 0
	return t
}

// randomThrottle lets the servers of some random runs refuse requests that have waited long. It leaves out runs with a
// migration and runs in mode Lasting, because their clients do not repeat a refused request.
func (w *World) randomThrottle() clients.Throttle {
	if w.params.migrates || w.mode == Lasting || w.randomStream(69).IntN(4) > 0 {
		return clients.Throttle{}
	}
	return clients.Throttle{Requests: 2, RefuseWait: 50 * time.Millisecond}
}

// shouldStartWithObserver reports whether the cluster starts with an observer. The modes that require progress keep three voters.
func (w *World) shouldStartWithObserver() bool {
	votersMin := 3
	if w.mode == Safety {
		votersMin = 1
	}
	return w.params.servers > votersMin && w.randomStream(77).IntN(2) == 0
}

func (w *World) randomParameters(o Options) parameters {
	r := w.randomStream(5)
	p := parameters{
		servers:        []int{1, 2, 3, 3, 3, 4, 5, 5, 7}[r.IntN(9)],
		spares:         []int{0, 0, 1, 2, 2}[r.IntN(5)],
		clients:        1 + r.IntN(6),
		faultyUs:       (10 + r.Int64N(31)) * 1_000_000,
		thinkUs:        10_000 + r.Int64N(60_000),
		snapshotEvery:  10 + r.IntN(200),
		counterLimit:   []uint32{300, 2_000, 0xF000_0000, 0xF000_0000}[r.IntN(4)],
		driftMax:       []float64{0, 0.001, 0.05}[r.IntN(3)],
		adviceUs:       []int64{500, 3_000, 20_000}[r.IntN(3)],
		migrates:       w.seed%8 == 5, // not random, so that the other seeds still produce the same runs
		editsTables:    (w.seed%2 == 0) != (w.mode == Liveness),
		rewritesTables: w.seed/2%2 == 0,
		sessionMs:      sessionTimeoutMs,
		windowBytes:    10_000,
		longLogBytes:   []int64{1, 0, 5_000}[w.seed%3],
	}
	p.pipeline, p.burst = []int{1, 5, 50}[r.IntN(3)], []int{1, 3, 10}[r.IntN(3)]
	p.disconnectEvery = []int{20, 200, 2_000}[r.IntN(3)]
	p.receiveBufferBytes, p.readUs = []int{500, 10_000, 1 << 20}[r.IntN(3)], []int{0, 1_000, 30_000}[r.IntN(3)]
	p.localSessions = r.IntN(2) == 0
	p.stepBytes, p.requests, p.outstanding = []int{1_000, 256 << 10}[r.IntN(2)], []int{4, 100,
		8_192}[r.IntN(3)], []int{4, 20_000}[r.IntN(2)]
	if r.IntN(2) == 0 {
		p.slowKind = workerKinds[r.IntN(len(workerKinds))]
	}
	p.imageNodes = []int{1, 8, 0}[r.IntN(3)]
	if w.mode == Liveness {
		p.servers = max(p.servers, 3)
	}
	if w.mode == Lasting {
		p.limitToSustainableLoad()
	}
	if o.Clients > 0 {
		p.clients = o.Clients
	}
	if o.Seconds > 0 {
		p.faultyUs = int64(o.Seconds * 1e6)
	}
	return p
}
