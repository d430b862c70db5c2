package sim

import (
	"regexp"
	"slices"
)

// Shrink looks for a smaller run that fails in the same way: shorter, with fewer clients and fewer
// faults. It calls report whenever it has found a smaller one. It returns the options of the
// smallest, and the number of runs that it tried.
func Shrink(seed uint64, o Options, report func(runs int, o Options)) (Options, int) {
	first := Run(seed, o)
	want := failureSignature(first.Err)
	s := &shrinking{seed: seed, want: want, report: report, best: o}
	s.best.Clients = first.Clients
	if s.best.Keep == nil {
		for i := range first.Plan {
			s.best.Keep = append(s.best.Keep, i)
		}
	}
	if s.best.Seconds == 0 {
		s.best.Seconds = float64(s.worldWithParameters(seed, o).params.faultyUs) / 1e6
	}
	if shorter := first.FailedAt; shorter < s.best.Seconds {
		s.keepIfStillFails(func(o *Options) { o.Seconds = shorter + 0.001 })
	}
	s.dropFaults()
	for n := 1; n < s.best.Clients; n++ {
		if s.keepIfStillFails(func(o *Options) { o.Clients = n }) {
			break
		}
	}
	s.dropFaults()
	return s.best, s.runs
}

type shrinking struct {
	seed   uint64
	want   string
	report func(int, Options)
	best   Options
	runs   int
}

// worldWithParameters chooses the parameters of a run without running it.
func (s *shrinking) worldWithParameters(seed uint64, o Options) *World {
	w := &World{seed: seed, mode: o.Mode}
	w.params = w.randomParameters(o)
	return w
}

// keepIfStillFails runs a variant and keeps it if it fails in the same way.
func (s *shrinking) keepIfStillFails(change func(*Options)) bool {
	o := s.best
	o.Keep = slices.Clone(o.Keep)
	change(&o)
	s.runs++
	if r := Run(s.seed, o); r.Err == nil || failureSignature(r.Err) != s.want {
		return false
	}
	s.best = o
	if s.report != nil {
		s.report(s.runs, o)
	}
	return true
}

// dropFaults leaves out halves, quarters and so on of the faults, as long as the run still fails
// (delta debugging).
func (s *shrinking) dropFaults() {
	for size := (len(s.best.Keep) + 1) / 2; size >= 1; size /= 2 {
		for from := 0; from < len(s.best.Keep); {
			to := min(from+size, len(s.best.Keep))
			if !s.keepIfStillFails(func(o *Options) { o.Keep = slices.Delete(o.Keep, from, to) }) {
				from = to
			}
		}
	}
}

var numbers = regexp.MustCompile(`0x[0-9a-f]+|[0-9a-f]*[0-9][0-9a-f]*`)

// failureSignature returns the message of a failure without its numbers.
func failureSignature(err error) string {
	if err == nil {
		return ""
	}
	return numbers.ReplaceAllString(err.Error(), "#")
}
