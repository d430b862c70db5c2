package measure

import (
	"errors"
	"fmt"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/zabkeeper/zabkeeper/cli/internal/cluster"
	"github.com/zabkeeper/zabkeeper/cli/internal/console"
	"github.com/zabkeeper/zabkeeper/cli/internal/flagcheck"
	"github.com/zabkeeper/zabkeeper/node/sim"
)

type simulation struct {
	seed, from uint64
	seeds      int
	minutes    float64
	modes      []string
	jobs       int
	shrink     bool
	twice      bool
	clients    int
	seconds    float64
	keep       []int
}

func newSimulateCommand(env *cluster.Environment) *cobra.Command {
	var s simulation
	c := &cobra.Command{
		Use:         "simulate",
		Annotations: flagcheck.OnlyReads.Annotations(),
		Short:       "Simulate whole clusters with faults, and check every invariant",
		Long: `Run whole clusters in one process: real replicas, logs and snapshots on simulated
disks, networks and clocks. The seed and the mode determine everything that happens.

Modes:
  safety     all kinds of faults, then everything heals
  liveness   all kinds of faults, then only a quorum heals
  oracle     the election is broken and gives arbitrary advice
  priority   servers of very different speeds
  lasting    distance, narrow links and slow or hung disks that never heal`,
		Example: `  zabkeeper simulate --seed 42                    replay one seed and print its trace
  zabkeeper simulate --seed 42 --shrink           find fewer faults that still make it fail
  zabkeeper simulate --seeds 1000                 run 1000 seeds in each mode, or until one fails
  zabkeeper simulate --minutes 10 --mode oracle   run seeds in one mode for ten minutes`,
		Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			modes, err := s.parseModes()
			if err != nil {
				return console.Exit(console.StatusUsage, err)
			}
			if s.seeds < 0 || s.minutes < 0 {
				return console.Exit(console.StatusUsage, errors.New("--seeds and --minutes cannot be negative"))
			}
			if c.Flags().Changed("seed") {
				if len(s.modes) > 1 {
					_, _ = fmt.Fprintln(env.Stderr,
						"warning: --mode takes one value with --seed, so all but the first one are ignored")
				}
				return s.replay(env, modes[0], c.Flags().Changed("keep"))
			}
			if s.seeds == 0 && s.minutes == 0 {
				s.seeds = 100
			}
			return s.search(env, modes)
		},
	}
	c.Flags().Uint64Var(&s.seed, "seed", 0, "replay this seed")
	c.Flags().IntVar(&s.seeds, "seeds", 0, "how many seeds to run in each mode (default 100)")
	c.Flags().Uint64Var(&s.from, "from", uint64(time.Now().Unix())<<20, "the first seed (default: from the current time)")
	c.Flag("from").DefValue = "0"
	c.Flags().Float64Var(&s.minutes, "minutes", 0, "how long to run")
	c.Flags().StringSliceVar(&s.modes, "mode", nil, "safety, liveness, oracle, priority, lasting (default all; safety with --seed)")
	c.Flags().IntVar(&s.jobs, "jobs", runtime.NumCPU(), "how many seeds to run in parallel")
	c.Flag("jobs").DefValue = "one per CPU"
	c.Flags().BoolVar(&s.shrink, "shrink", false, "with --seed: leave out faults that are not needed for the failure")
	c.Flags().BoolVar(&s.twice, "twice", false, "run every seed twice and compare the trace hashes")
	c.Flags().IntVar(&s.clients, "clients", 0, "with --seed: number of clients (default: the seed's choice)")
	c.Flags().Float64Var(&s.seconds, "seconds", 0, "with --seed: simulated time with faults (default: the seed's choice)")
	c.Flags().IntSliceVar(&s.keep, "keep", nil, "with --seed: numbers of the planned faults to keep (default all)")
	flagcheck.Declare(c,
		flagcheck.With("seed").Reads("seed mode shrink clients seconds keep"),
		flagcheck.Without("seed").Ignores("shrink clients seconds keep"),
	)
	return c
}

func (s *simulation) parseModes() ([]sim.Mode, error) {
	if len(s.modes) == 0 {
		return sim.Modes(), nil
	}
	var out []sim.Mode
	for _, name := range s.modes {
		m, err := sim.ParseMode(name)
		if err != nil {
			return nil, err
		}
		out = append(out, m)
	}
	return out, nil
}

// replay runs one seed again. If keepOnly is set, just the faults in --keep happen.
func (s *simulation) replay(env *cluster.Environment, mode sim.Mode, keepOnly bool) error {
	o := sim.Options{Mode: mode, Clients: s.clients, Seconds: s.seconds}
	if keepOnly {
		o.Keep = append([]int{}, s.keep...)
	}
	r := sim.Run(s.seed, o)
	if s.shrink && r.Err != nil {
		var runs int
		progress := console.NewProgressLine(env.Stderr)
		o, runs = sim.Shrink(s.seed, o, func(runs int, o sim.Options) {
			if progress != nil {
				progress.Show(fmt.Sprintf("shrinking: run %d, %d faults, %d clients, %.1f s", runs, len(o.Keep), o.Clients, o.Seconds))
			}
		})
		if progress != nil {
			progress.Clear()
		}
		r = sim.Run(s.seed, o)
		defer func() {
			_, _ = fmt.Fprintf(env.Stdout, "shrunk in %d runs to %d of %d faults; replay it with:\n"+
				"  zabkeeper simulate --seed %d --mode %s --clients %d --seconds %.3f --keep %s\n",
				runs, len(o.Keep), len(r.Plan), s.seed, mode, o.Clients, o.Seconds, keepFlag(o.Keep))
		}()
	}
	for _, line := range r.Trace {
		_, _ = fmt.Fprintln(env.Stdout, line)
	}
	_, _ = fmt.Fprintf(env.Stdout, "trace hash %016x\n", r.TraceHash)
	if r.Err != nil {
		return console.Exit(console.StatusFailed, r.Err)
	}
	return nil
}

// keepFlag formats a list of faults for --keep. For an empty list it returns -1, which keeps nothing, because no fault
// has that number.
func keepFlag(list []int) string {
	if len(list) == 0 {
		return "-1"
	}
	return strings.Trim(strings.ReplaceAll(fmt.Sprint(list), " ", ","), "[]")
}

type tally struct {
	mu      sync.Mutex
	started time.Time
	seeds   int
	events  int
	sum     sim.Result
	faults  map[string]int
	failed  *sim.Result
}

func (t *tally) add(r *sim.Result) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.seeds++
	t.events += r.Events
	t.sum.Seconds += r.Seconds
	t.sum.Writes += r.Writes
	t.sum.Established += r.Established
	t.sum.Crashes += r.Crashes
	t.sum.Installed += r.Installed
	t.sum.Reach.Add(&r.Reach)
	for k, v := range r.Faults {
		t.faults[k] += v
	}
	if r.Err != nil && t.failed == nil {
		t.failed = r
	}
}

func (t *tally) progress() string {
	t.mu.Lock()
	defer t.mu.Unlock()
	return fmt.Sprintf("%d seeds, %.2f simulated hours, %.0f events/s, "+
		"%d answered operations, %d of %d kinds of faults",
		t.seeds, t.sum.Seconds/3600, float64(t.events)/time.Since(t.started).Seconds(),
		t.sum.Writes, len(t.faults), len(sim.FaultKinds()))
}

// search runs seeds until one fails, or until --seeds or --minutes is reached.
func (s *simulation) search(env *cluster.Environment, modes []sim.Mode) error {
	t := &tally{started: time.Now(), faults: map[string]int{}}
	stopProgress := console.ShowProgress(env.Stderr, t.progress)
	next := make(chan int)
	var workers sync.WaitGroup
	for range max(1, s.jobs) {
		workers.Go(func() {
			for i := range next {
				r := s.run(s.from+uint64(i/len(modes)), modes[i%len(modes)])
				t.add(&r)
			}
		})
	}
	limit := time.Duration(s.minutes * float64(time.Minute))
	for i := 0; !t.done(); i++ {
		if s.seeds > 0 && i >= s.seeds*len(modes) || limit > 0 && time.Since(t.started) >= limit {
			break
		}
		next <- i
	}
	close(next)
	workers.Wait()
	stopProgress()
	return t.report(env, s.from, modes)
}

func (t *tally) done() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.failed != nil
}

func (s *simulation) run(seed uint64, mode sim.Mode) sim.Result {
	r := sim.Run(seed, sim.Options{Mode: mode})
	if s.twice && r.Err == nil {
		if again := sim.Run(seed, sim.Options{Mode: mode}); again.TraceHash != r.TraceHash {
			r.Err = fmt.Errorf("seed %d mode %s: two runs have the trace hashes %016x and %016x",
				seed, mode, r.TraceHash, again.TraceHash)
		}
	}
	return r
}

// reachRunsMin is the smallest number of runs for which the report lists the rare situations reached. With fewer runs,
// it may be mere chance that a situation was not reached.
const reachRunsMin = 1000

func (t *tally) report(env *cluster.Environment, from uint64, modes []sim.Mode) error {
	if r := t.failed; r != nil {
		for _, line := range r.Trace[max(0, len(r.Trace)-60):] {
			_, _ = fmt.Fprintln(env.Stdout, line)
		}
		return console.Exit(console.StatusFailed, fmt.Errorf("%w\nfound after %d seeds; "+
			"replay it with: zabkeeper simulate --seed %d --mode %s", r.Err, t.seeds, r.Seed, r.Mode))
	}
	took := time.Since(t.started).Seconds()
	_, _ = fmt.Fprintf(env.Stdout, "%d runs of seeds from %d in the modes %v without a violation: "+
		"%.2f simulated hours (%.0f simulated seconds per second, %.0f events per second), "+
		"%d answered operations, %d leaders, %d crashes, %d snapshots received\n",
		t.seeds, from, modes, t.sum.Seconds/3600, t.sum.Seconds/took, float64(t.events)/took,
		t.sum.Writes, t.sum.Established, t.sum.Crashes, t.sum.Installed)
	var kinds []string
	for _, k := range sim.FaultKinds() {
		kinds = append(kinds, fmt.Sprintf("%s %d", k, t.faults[k]))
	}
	slices.Sort(kinds)
	_, _ = fmt.Fprintf(env.Stdout, "faults: %s\n", strings.Join(kinds, ", "))
	if t.seeds >= reachRunsMin {
		_, _ = fmt.Fprintf(env.Stdout, "rare situations of the protocol, alone and in pairs, that one leadership has met:\n%s\n", &t.sum.Reach)
	}
	return nil
}
