package compatibility

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	differentialTime = flag.Duration("differential.time", 0,
		"compare random seeds for this long, instead of the fixed ones")
	differentialSeed  = flag.Uint64("differential.seed", 0, "compare only this seed")
	differentialKills = flag.Uint64("differential.kills", 10, "kill both servers after every n-th sequence")
)

// fixedSeeds returns how many seeds are compared by default.
func fixedSeeds() uint64 {
	if testing.Short() {
		return 12
	}
	return 80
}

// failuresMax is the number of differing seeds after which the test ends.
const failuresMax = 4

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

// pair holds the two servers that are compared.
type pair struct {
	reference, ours *Server
	allowed         []intendedDifference
	answerCounts    map[string]int // how often zabkeeper gave each answer
}

// TestDifferential compares zabkeeper with the newest ZooKeeper, and in the full tier also with Debian's.
func TestDifferential(t *testing.T) {
	t.Run(processes.NewestZooKeeper, func(t *testing.T) {
		compareSequences(t, Configuration{}, slices.Concat(intendedDifferences, differencesFromNewest))
	})
	t.Run("Debian", func(t *testing.T) {
		if testing.Short() {
			t.Skip("only in the full tier: go test -run Differential ./systemtest/compatibility")
		}
		compareSequences(t, Configuration{Jars: processes.ZooKeeperJars}, intendedDifferences)
	})
}

func compareSequences(t *testing.T, reference Configuration, allowed []intendedDifference) {
	p := &pair{reference: New(t, ZooKeeper, reference), allowed: allowed,
		ours: New(t, Zabkeeper, Configuration{}), answerCounts: map[string]int{}}
	tolerated := map[string]int{}
	begin := time.Now()
	count, failures := 0, 0
	seeds := func(yield func(uint64) bool) {
		switch {
		case *differentialSeed != 0:
			yield(*differentialSeed)
		case *differentialTime != 0:
			for s := uint64(begin.UnixNano()); time.Since(begin) < *differentialTime && yield(s); s++ {
			}
		default:
			for s := uint64(1); s <= fixedSeeds() && yield(s); s++ {
			}
		}
	}
	for seed := range seeds {
		count++
		if !p.compareSeed(t, seed, tolerated) {
			if failures++; failures == failuresMax {
				break
			}
		}
	}
	t.Logf("%d sequences compared in %s", count, time.Since(begin).Round(time.Second))
	for _, what := range slices.Sorted(maps.Keys(p.answerCounts)) {
		t.Logf("%6d times: %s", p.answerCounts[what], what)
	}
	for _, d := range allowed {
		t.Logf("%6d times: %s", tolerated[d.reason], d.reason)
	}
}

// compareSeed reports whether the servers agree. If they do not, it shrinks the program and shows the
// difference.
func (p *pair) compareSeed(t *testing.T, seed uint64, tolerated map[string]int) bool {
	t.Helper()
	program := newProgram(seed)
	first := p.run(program, tolerated)
	if first.diff == nil {
		return true
	}
	again := p.run(program, map[string]int{})
	if again.diff == nil {
		t.Errorf("seed %d differed once, but not when repeated:\n%s", seed, transcript(program, &first))
		return false
	}
	small := p.shrink(program)
	out := p.run(small, map[string]int{})
	if out.diff == nil {
		small, out = program, again
	}
	t.Errorf("seed %d differs; repeat it with -differential.seed=%d\n%s", seed, seed, transcript(small, &out))
	return false
}

// outcome is the result of a program on both servers.
type outcome struct {
	reference, ours [][]observation
	diff            *difference
}

func (p *pair) run(program []step, tolerated map[string]int) outcome {
	var out outcome
	var errs [2]error
	var wg sync.WaitGroup
	wg.Go(func() { out.reference, errs[0] = run(p.reference, false, program) })
	wg.Go(func() { out.ours, errs[1] = run(p.ours, true, program) })
	wg.Wait()
	for i := range out.ours {
		for j := range out.ours[i] {
			if o := &out.ours[i][j]; o.what == "reply" {
				p.answerCounts[o.req.op.String()+" "+o.reply.Err.Name()]++
			} else {
				p.answerCounts[o.what]++
			}
		}
	}
	out.diff = compare(program, out.reference, out.ours, p.allowed, tolerated)
	for i, s := range []*Server{p.reference, p.ours} {
		if errs[i] == nil && s.Running() {
			continue
		}
		out.diff = &difference{step: len(program) - 1, why: fmt.Sprintf("%s ended (%v): %s", s.Name, errs[i],
			s.LogTail())}
		s.Kill()
		_ = s.Start()
	}
	return out
}

// shrinkTimeMax bounds the search, which is slow when a server does not answer.
const shrinkTimeMax = time.Minute

// shrink removes the steps and requests that the difference does not need.
func (p *pair) shrink(program []step) []step {
	begin := time.Now()
	differs := func(candidate []step) bool {
		return time.Since(begin) < shrinkTimeMax && p.run(candidate, map[string]int{}).diff != nil
	}
	if d := p.run(program, map[string]int{}).diff; d != nil && d.step+1 < len(program) && differs(program[:d.step+1]) {
		program = program[:d.step+1]
	}
	for size := len(program) / 2; size > 0; size /= 2 {
		for at := 0; at+size <= len(program); {
			candidate := slices.Concat(program[:at], program[at+size:])
			if differs(candidate) {
				program = candidate
			} else {
				at += size
			}
		}
	}
	for i := range program {
		for j := 0; j < len(program[i].requests) && len(program[i].requests) > 1; {
			candidate := slices.Clone(program)
			candidate[i].requests = slices.Concat(program[i].requests[:j], program[i].requests[j+1:])
			if differs(candidate) {
				program = candidate
			} else {
				j++
			}
		}
	}
	return program
}

// transcript describes a program and the answers of both servers.
func transcript(program []step, out *outcome) string {
	var b strings.Builder
	for i := range program {
		if i > out.diff.step {
			break
		}
		fmt.Fprintf(&b, "%3d %s\n", i, &program[i])
		if i != out.diff.step && program[i].kind == stepDump {
			continue
		}
		for side, all := range [][][]observation{out.reference, out.ours} {
			if i >= len(all) {
				continue
			}
			for _, o := range all[i] {
				t := tokensOf(&o)
				fmt.Fprintf(&b, "      %-9s client %d: %s\n", []string{"ZooKeeper", "zabkeeper"}[side], o.slot, &t)
			}
		}
	}
	d := out.diff
	fmt.Fprintf(&b, "step %d, client %d: %s\n  ZooKeeper: %s\n  zabkeeper: %s\n", d.step,
		d.slot, d.why, d.reference, d.ours)
	return b.String()
}
