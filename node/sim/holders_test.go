package sim

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rs/zerolog"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/balancer"
	library "github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/recipes"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
)

var holderSeconds = flag.Float64("holder-seconds", 60, "simulated seconds with faults in each seed of TestHolders")

// TestHolders runs the real library, its recipes and the real sidecar against simulated servers, each with its own
// settings. No holder may work after its session has expired, or beside a holder that excludes it.
//
// A seed determines the servers' faults, but not the order of goroutines, so a run has no trace hash and may not repeat.
func TestHolders(t *testing.T) {
	longtests.Mark(t)
	first, last := uint64(1), uint64(max(*seedsFlag, 2*len(contests)))
	if *seedFlag != 0 {
		first, last = *seedFlag, *seedFlag
	}
	var sum tally
	for seed := first; seed <= last; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) { runHolders(t, seed, &sum) })
		})
	}
	t.Logf("%d simulated seconds, %d terms, %d ended by silence, %d moves by sidecars", sum.seconds, sum.terms, sum.silences, sum.moves)
	if *seedFlag == 0 {
		require.Positive(t, sum.moves, "no sidecar has moved a connection")
	}
}

type tally struct{ seconds, terms, silences, moves int }

// contest is a recipe that programs compete for.
type contest struct {
	name    string
	sharers int // how many holders that are not exclusive may work at once
	// acquire waits for a program's turn.
	acquire func(context.Context, *library.Client, *rand.Rand) (held *recipes.Held, exclusive bool, err error)
}

const programs = 4

var contests = []contest{
	{"lock", 0, func(ctx context.Context, c *library.Client, _ *rand.Rand) (*recipes.Held, bool, error) {
		held, err := recipes.NewLock(c, "/holders", recipes.LockOptions{}).Acquire(ctx)
		return held, true, err
	}},
	{"read/write lock", programs, func(ctx context.Context, c *library.Client, r *rand.Rand) (*recipes.Held, bool, error) {
		both := recipes.NewRWLock(c, "/holders", recipes.LockOptions{})
		lock, writes := both.Read(), r.IntN(2) == 0
		if writes {
			lock = both.Write()
		}
		held, err := lock.Acquire(ctx)
		return held, writes, err
	}},
	{"election", 0, func(ctx context.Context, c *library.Client, _ *rand.Rand) (*recipes.Held, bool, error) {
		held, err := recipes.NewElection(c, "/holders", recipes.LockOptions{}).Campaign(ctx)
		return held, true, err
	}},
	{"semaphore", 2, func(ctx context.Context, c *library.Client, _ *rand.Rand) (*recipes.Held, bool, error) {
		held, err := recipes.NewSemaphore(c, "/holders", 2, recipes.LockOptions{}).Acquire(ctx)
		return held, false, err
	}},
}

// term is the time in which one program works as a holder.
type term struct {
	program   int
	session   uint64
	token     int64
	exclusive bool
	since     time.Time
}

// holders is one run of TestHolders.
type holders struct {
	gateway
	contest
	machines []*machine

	mu        sync.Mutex
	working   []*term
	lastToken int64 // of the latest exclusive term
	sum       *tally
}

// holderStep is the time for which the servers or the programs run alone.
const holderStep = 10 * time.Millisecond

func runHolders(t *testing.T, seed uint64, sum *tally) {
	w := newHoldersWorld(seed)
	h := &holders{w: w, contest: contests[seed%uint64(len(contests))], sum: sum}
	hasSidecars := w.params.sidecars.resultBytes > 0
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	for n := range programs {
		m := &machine{gateway: &h.gateway, owner: &client{w: w, n: 900 + n, address: clientAddress}}
		h.machines = append(h.machines, m)
		o := library.Options{Dialer: m.dial, SessionTimeout: 8 * time.Second, Logger: slog.New(slog.DiscardHandler)}
		for _, s := range w.servers {
			o.Servers = append(o.Servers, addressOf(s))
		}
		if hasSidecars && n > 0 {
			o.Servers, o.Dialer = []string{"127.0.0.1:2181"}, h.startSidecar(ctx, t, m, &running).dial
		}
		r := w.randomStream(uint64(901 + n))
		running.Go(func() { h.compete(ctx, m.owner.n, o, r) })
	}
	synctest.Wait()

	r := w.randomStream(900)
	w.faulty = true
	planned := len(w.planFaults())
	w.schedulePlan(r.Perm(planned)[:planned/8]) // with all faults, few locks would be held
	h.run(w.params.faultyUs)
	if w.faulty = false; r.IntN(16) == 0 && h.endFaults(r) {
		w.runLongFault(r.IntN(len(longFaults)), r, h.run)
	}
	if h.endFaults(r) {
		h.requireNextTerm()
	}

	stop()
	running.Wait()
	time.Sleep(time.Hour) // the library's cleanups end
	sum.seconds += int(w.sched.now / 1_000_000)
	report(t, Result{Err: w.err, Trace: w.lines})
}

func newHoldersWorld(seed uint64) *World {
	w := newWorld(seed, Options{Seconds: *holderSeconds})
	p, r := &w.params, w.randomStream(70)
	p.servers, p.spares, p.clients, p.migrates, p.editsTables = 3, 0, 0, false, false
	p.driftMax = min(p.driftMax, 0.001) // the programs work until the last moment of their deadlines
	limits := []settings{{}, {maxSessionMs: minSessionMs}, {maxSessionMs: 3000}, {minSessionMs: 20_000}}
	for _, i := range r.Perm(len(limits))[:p.servers] {
		p.settings = append(p.settings, limits[i])
	}
	if seed/uint64(len(contests))%2 == 1 {
		p.sidecars.resultBytes, p.replays.historyBytes = ampleResultBytes, ampleHistoryBytes
	}
	w.build()
	return w
}

// startSidecar runs a sidecar on a machine until ctx ends.
func (h *holders) startSidecar(ctx context.Context, t *testing.T, m *machine, running *sync.WaitGroup) *loopback {
	countMoves := zerolog.HookFunc(func(_ *zerolog.Event, _ zerolog.Level, message string) {
		if message == "client moved" {
			h.mu.Lock()
			defer h.mu.Unlock()
			h.sum.moves++
		}
	})
	// Encrypt only makes the sidecar use the Dialer for its clients.
	o := balancer.Options{Dialer: m.dial, Encrypt: true, KeepConnections: true, Expected: 1, Log: zerolog.New(nil).Hook(countMoves)}
	for _, s := range h.w.servers {
		o.Servers = append(o.Servers, balancer.Server{ID: uint32(s.id), Address: addressOf(s)})
	}
	b, err := balancer.New(o)
	require.NoError(t, err)
	l := newLoopback()
	running.Go(func() { _ = b.Serve(l) })
	running.Go(func() {
		<-ctx.Done()
		b.Close()
	})
	return l
}

// compete is a program that takes one turn after another until ctx ends.
func (h *holders) compete(ctx context.Context, program int, o library.Options, r *rand.Rand) {
	c, err := library.DialService(ctx, o)
	if err != nil {
		return
	}
	defer c.Close(ctx)
	for ; ctx.Err() == nil; time.Sleep(100 * time.Millisecond) {
		held, exclusive, err := h.acquire(ctx, c, r)
		if err != nil {
			continue
		}
		own := &term{program, uint64(c.SessionID()), held.Token(), exclusive, time.Now()}
		if held.Err() == nil {
			h.begin(own)
			work(ctx, held, time.Duration(r.Int64N(int64(20*time.Second))))
			h.end(own, held.Err())
		}
		_ = held.Release(ctx)
	}
}

// work takes all the time that Held allows: after a silence it goes on until the deadline.
func work(ctx context.Context, held *recipes.Held, d time.Duration) {
	select {
	case <-held.Lost():
	case <-time.After(d):
	case <-ctx.Done():
	}
	for errors.Is(held.Err(), recipes.ErrSilence) && time.Until(held.Deadline()) > holderStep {
		time.Sleep(holderStep)
	}
}

// begin checks a new term against those that have not ended.
func (h *holders) begin(own *term) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.sum.terms++
	h.post(func() { h.w.trace("program %d begins to work with token %#x", own.program, own.token) })
	fail := func(format string, args ...any) { h.post(func() { h.w.fail(format, args...) }) }
	for _, other := range h.working {
		if own.exclusive || other.exclusive || len(h.working) >= h.sharers {
			fail("programs %d and %d hold the %s at once", other.program, own.program, h.name)
		}
	}
	if own.token <= h.lastToken {
		fail("program %d has token %#x of the %s after %#x", own.program, own.token, h.name, h.lastToken)
	}
	if own.exclusive {
		h.lastToken = own.token
	}
	h.working = append(h.working, own)
}

func (h *holders) end(own *term, why error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.post(func() { h.w.trace("program %d stops working: %v", own.program, why) })
	h.working = slices.DeleteFunc(h.working, func(other *term) bool { return other == own })
	if errors.Is(why, recipes.ErrSilence) {
		h.sum.silences++
	}
}

// run lets time pass. While there are faults, the machines' networks fail too.
func (h *holders) run(us int64) {
	w, r := h.w, h.w.clientRand
	for end := w.sched.now + us; w.sched.now < end && !w.failed(); h.step(holderStep) {
		switch m := h.machines[r.IntN(programs)]; {
		case !w.faulty:
		case r.IntN(1000) == 0:
			m.cutOff()
		case r.IntN(100) == 0:
			m.reset()
		}
		h.checkSessions()
	}
}

func (h *holders) checkSessions() {
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, own := range h.working {
		// A server that has lost its data directory may use the id of an expired local session again.
		if h.w.check.expiredAt[own.session] > h.w.sched.now-time.Since(own.since).Microseconds() {
			h.w.fail("session %x has expired, but program %d still works as a holder of the %s", own.session, own.program, h.name)
		}
	}
}

// endFaults ends all faults, and runs until all servers have a leader. It reports whether the run has passed so far.
func (h *holders) endFaults(r *rand.Rand) bool {
	w := h.w
	w.stopReplacedMachine()
	w.endFaults()
	for _, m := range h.machines {
		m.muteUntil, m.deafUntil = 0, 0
	}
	for _, s := range w.servers {
		s.resume()
		s.power, s.failSyncs = powerCut{}, false
	}
	return !w.failed() && w.repairUntilServingWith(w.servers, r, h.run)
}

// requireNextTerm checks that the faults have left nothing behind that blocks the recipe.
func (h *holders) requireNextTerm() {
	terms := func() int {
		h.mu.Lock()
		defer h.mu.Unlock()
		return h.sum.terms
	}
	for before, second := terms(), 0; !h.w.failed() && terms() == before; second++ {
		if second == 2*recoverySecondsMax {
			h.w.fail("no program has got the %s for %d s, although nothing is broken", h.name, second)
		}
		h.run(1_000_000)
	}
}
