package sim

import (
	"math/rand/v2"
	"slices"
)

// Fault is a planned fault. Its details are derived from its own seed, so that leaving out other
// faults does not change it.
type Fault struct {
	At     int64 // in microseconds
	Kind   string
	Server int // the index of the affected server in World.servers
	Seed   uint64
}

// FaultKinds returns all kinds of faults.
func FaultKinds() (kinds []string) {
	for _, f := range faults {
		kinds = append(kinds, f.kind)
	}
	return kinds
}

// planFaults chooses the faults of a run.
func (w *World) planFaults() []Fault {
	r := w.randomStream(3)
	var kinds []string
	for _, k := range FaultKinds() {
		if !slices.Contains(plannedSeparately, k) && r.IntN(10) < 6 {
			kinds = append(kinds, k)
		}
	}
	kinds = append(kinds, "heal", "members")
	gap := []int64{300_000, 1_000_000, 3_000_000}[r.IntN(3)]
	var out []Fault
	for at := 500_000 + r.Int64N(2*gap); at < w.params.faultyUs; at += r.Int64N(2 * gap) {
		out = append(out, Fault{
			At:     at,
			Kind:   kinds[r.IntN(len(kinds))],
			Server: r.IntN(len(w.servers)),
			Seed:   r.Uint64(),
		})
	}
	if w.params.editsTables {
		r := w.randomStream(11)
		for at := r.Int64N(8_000_000); at < w.params.faultyUs; at += 1_000_000 + r.Int64N(12_000_000) {
			out = append(out, Fault{At: at, Kind: editsTables, Seed: r.Uint64()})
		}
	}
	if w.seed%3 == 1 {
		r := w.randomStream(31)
		for at := r.Int64N(4_000_000); at < w.params.faultyUs; at += r.Int64N(16_000_000) {
			out = append(out, Fault{At: at, Kind: outsiders, Server: r.IntN(len(w.servers)), Seed: r.Uint64()})
		}
	}
	if w.seed%2 == 0 {
		r := w.randomStream(41)
		for at := r.Int64N(6_000_000); at < w.params.faultyUs; at += r.Int64N(12_000_000) {
			out = append(out, Fault{At: at, Kind: drains, Server: r.IntN(len(w.servers)), Seed: r.Uint64()})
		}
	}
	if r := w.randomStream(52); r.IntN(2) == 0 {
		kinds := []string{stalledWorker, stalledLoop, heldUpLink}
		for at := r.Int64N(6_000_000); at < w.params.faultyUs; at += r.Int64N(12_000_000) {
			out = append(out, Fault{
				At:     at,
				Kind:   kinds[r.IntN(len(kinds))],
				Server: r.IntN(len(w.servers)),
				Seed:   r.Uint64(),
			})
		}
	}
	if r := w.randomStream(61); r.IntN(4) > 0 {
		kind := []string{secondMachine, lostFiles, turningPoint}[r.IntN(3)]
		for at := 1_000_000 + r.Int64N(2_000_000); at < w.params.faultyUs; at += r.Int64N(6_000_000) {
			out = append(out, Fault{At: at, Kind: kind, Server: r.IntN(len(w.servers)), Seed: r.Uint64()})
		}
	}
	if r := w.randomStream(83); r.IntN(3) == 0 {
		for at := r.Int64N(6_000_000); at < w.params.faultyUs; at += r.Int64N(12_000_000) {
			out = append(out, Fault{At: at, Kind: copiedDisks, Server: r.IntN(len(w.servers)), Seed: r.Uint64()})
		}
	}
	if r := w.randomStream(65); w.params.sidecars.resultBytes > 0 && r.IntN(2) == 0 {
		for at := 1_000_000 + r.Int64N(4_000_000); at < w.params.faultyUs; at += r.Int64N(12_000_000) {
			out = append(out, Fault{At: at, Kind: cutOffSidecars, Seed: r.Uint64()})
		}
	}
	if r := w.randomStream(98); w.params.smallDisks.watched && r.IntN(2) == 0 {
		for at := 3_000_000 + r.Int64N(4_000_000); at < w.params.faultyUs; at += r.Int64N(6_000_000) {
			out = append(out, Fault{At: at, Kind: fillingDisk, Server: r.IntN(len(w.servers)), Seed: r.Uint64()})
		}
	}
	return out
}

// schedulePlan schedules the planned faults whose numbers are in the given list, or all faults if the list is nil.
func (w *World) schedulePlan(keep []int) {
	w.planned = w.planFaults()
	for i, f := range w.planned {
		if keep != nil && !slices.Contains(keep, i) {
			continue
		}
		w.sched.after(f.At, func() {
			if w.faulty && w.err == nil {
				w.trace("fault %d: %s (server %d)", i, f.Kind, w.servers[f.Server].id)
				w.faults[f.Kind]++
				kind := slices.Index(FaultKinds(), f.Kind)
				faults[kind].do(w, w.servers[f.Server], rand.New(rand.NewPCG(f.Seed, 1)))
			}
		})
	}
}
