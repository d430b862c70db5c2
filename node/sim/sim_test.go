package sim

import (
	"flag"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/node/internal/flowcontrol"
)

const defaultSeeds = 6

var (
	seedFlag  = flag.Uint64("seed", 0, "run only this seed")
	modeFlag  = flag.String("mode", "", "run only this mode")
	seedsFlag = flag.Int("seeds", defaultSeeds, "how many seeds to run in each mode")
)

func modes(t *testing.T) []Mode {
	t.Helper()
	if *modeFlag == "" {
		return Modes()
	}
	m, err := ParseMode(*modeFlag)
	require.NoError(t, err)
	return []Mode{m}
}

func report(t *testing.T, r Result) {
	t.Helper()
	if r.Err == nil {
		return
	}
	for _, line := range r.Trace[max(0, len(r.Trace)-80):] {
		t.Log(line)
	}
	t.Fatal(r.Err)
}

func TestSeeds(t *testing.T) {
	longtests.Mark(t)
	for _, mode := range modes(t) {
		t.Run(string(mode), func(t *testing.T) {
			t.Parallel()
			if *seedFlag != 0 {
				report(t, Run(*seedFlag, Options{Mode: mode}))
				return
			}
			var sum Result
			for seed := range *seedsFlag {
				r := Run(uint64(seed+1), Options{Mode: mode})
				report(t, r)
				sum.Seconds += r.Seconds
				sum.Writes += r.Writes
				sum.Established += r.Established
				sum.Crashes += r.Crashes
				sum.Installed += r.Installed
				sum.moves += r.moves
				sum.removals += r.removals
				sum.keeperRounds += r.keeperRounds
				sum.pauses.add(&r.pauses)
			}
			t.Logf("%.0f simulated seconds, %d answered operations, %d leaders, %d crashes, %d snapshots received, %d moves",
				sum.Seconds, sum.Writes, sum.Established, sum.Crashes, sum.Installed, sum.moves)
			if sum.Writes == 0 || sum.Established == 0 || sum.Crashes == 0 {
				t.Error("the runs had no writes, no leaders or no crashes")
			}
			t.Logf("%d kept snapshots were removed from full disks", sum.removals)
			t.Logf("%d multis with Keeper's writes", sum.keeperRounds)
			if mode == Liveness && *seedsFlag >= defaultSeeds {
				require.Positive(t, sum.keeperRounds, "no run has used format 3")
			}
			sum.pauses.log(t)
		})
	}
}

func (p *pauses) add(other *pauses) {
	for before := range p {
		for after := range p[before] {
			p[before][after] += other[before][after]
		}
	}
}

// log shows which pauses the runs have reached, and in which order.
func (p *pauses) log(t *testing.T) {
	for before := range flowcontrol.Reasons {
		for after := flowcontrol.None + 1; after < flowcontrol.Reasons; after++ {
			if count := p[before][after]; count > 0 {
				t.Logf("%d pauses for %q after %q", count, after, before)
			}
		}
	}
}

func TestDeterminism(t *testing.T) {
	longtests.Mark(t)
	for _, mode := range Modes() {
		for seed := uint64(1); seed <= 2; seed++ {
			a, b := Run(seed, Options{Mode: mode}), Run(seed, Options{Mode: mode})
			if a.TraceHash != b.TraceHash {
				t.Errorf("seed %d mode %s: trace hashes %x and %x", seed, mode, a.TraceHash, b.TraceHash)
			}
		}
	}
}

// TestLateReportOfAFailedSync: a server may report a failed sync after the faults have stopped.
func TestLateReportOfAFailedSync(t *testing.T) {
	longtests.Mark(t)
	report(t, Run(2612331186, Options{Mode: Priority, Clients: 1}))
}

// TestFullDisks: if all disks are full, a server still leads, without further elections. When most have space again, one of them
// leads, and writes continue.
func TestFullDisks(t *testing.T) {
	w := newWorld(1, Options{Clients: 3})
	w.params.servers, w.params.spares, w.params.migrates, w.params.editsTables, w.params.counterLimit = 3, 0, false, false, 1<<31
	w.build()
	count := func() (answered, elections int) {
		for _, c := range w.clients {
			answered += c.answeredCalls
		}
		for _, s := range w.servers {
			elections += int(s.engine.Counters.Elections.Load())
		}
		return answered, elections
	}
	leader := func() (leader *server) {
		t.Helper()
		w.withLeader(func(s *server) { leader = s })
		if leader == nil || w.err != nil {
			report(t, Result{Err: fmt.Errorf("no server leads: %w", w.err), Trace: w.lines})
		}
		return leader
	}
	w.run(5_000_000)
	for _, s := range w.servers {
		s.fs.SetCapacity(s.fs.UsedBytes())
	}
	w.run(20_000_000) // writes fill the segments, and wait
	last, before := leader(), 0
	answered, elections := count()
	if w.run(5_000_000); leader() != last {
		t.Error("the leader changes although no disk has space")
	}
	if _, before = count(); before != elections {
		t.Errorf("%d elections although nothing has changed", before-elections)
	}
	for _, s := range w.servers {
		if s != last {
			s.fs.SetCapacity(1 << 30)
		}
	}
	w.run(5_000_000)
	if leader() == last {
		t.Error("a server without space leads although the others have space")
	}
	if now, _ := count(); now < answered+100 {
		t.Errorf("%d requests were answered in 5 s after there was space again", now-answered)
	}
}
