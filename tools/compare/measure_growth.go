package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// sizes are the numbers of znodes with which servers are measured. Only zabkeeper gets the last one.
var sizes = []int{10_000, 100_000, million, 10 * million}

// million is the number of nodes in the other measures with many nodes.
const million = 1_000_000

// nodesWritten is how many znodes the load writes to, if there are as many.
const nodesWritten = 100_000

// takeGrowth creates more and more znodes. For each number it measures a write, the memory, and how long the servers take
// to start after kill -9. With a million, it also kills only the leader.
func takeGrowth(ctx context.Context, l *lab, e *ensemble, add func(values)) error {
	have := 0
	for _, n := range sizes {
		if n > million && e.kind.name != zabkeeper {
			return nil
		}
		if err := l.fill(ctx, e, n-have); err != nil {
			return err
		}
		have = n
		if err := l.atSize(ctx, e, n, add); err != nil {
			return err
		}
		if n == million {
			if err := l.gaps(ctx, e, "gap-million", add); err != nil {
				return err
			}
		}
	}
	return nil
}

// atSize measures servers that have n znodes.
func (l *lab) atSize(ctx context.Context, e *ensemble, n int, add func(values)) error {
	err := l.inRounds(add, func() (values, error) {
		r, err := l.load(ctx, e, l.timed("set", "--nodes", strconv.Itoa(min(n, nodesWritten)))...)
		if err != nil {
			return nil, err
		}
		if err := pause(ctx, settle); err != nil {
			return nil, err
		}
		return values{rowOf("cpu", n): r.Use.CPUPerOperation}, addMemory(e, rowOf("memory", n), add)
	})
	if err != nil {
		return err
	}
	return l.inRounds(add, func() (values, error) {
		for _, s := range e.servers {
			s.Kill()
		}
		d, err := e.firstAnswer(ctx)
		if err != nil {
			return nil, fmt.Errorf("start with %d znodes: %w", n, err)
		}
		return values{rowOf("start", n): d.Seconds()}, e.start(ctx)
	})
}

// rowOf returns the row of a figure that is measured with n znodes.
func rowOf(figure string, n int) string { return fmt.Sprintf("%s-%d", figure, n) }

// catchUpRate is the load while a follower catches up, in writes per second.
const catchUpRate = 1000

// takeCatchUp kills a follower, creates a million nodes, restarts the follower under load, and measures how
// long it takes to catch up.
func takeCatchUp(ctx context.Context, l *lab, e *ensemble, add func(values)) error {
	if err := l.fill(ctx, e, 1000); err != nil {
		return err
	}
	f, err := e.with("follower")
	if err != nil {
		return err
	}
	was, known := zxidOf(f)
	if !known {
		return errors.New("the follower does not report its zxid")
	}
	f.Kill()
	if err := l.fill(ctx, e, million); err != nil {
		return err
	}
	g, err := l.begin(ctx, e, "--workload", "set", "--rate", strconv.Itoa(catchUpRate), "--connections", "10",
		"--duration", "15s")
	if err != nil {
		return err
	}
	rate, err := catchUp(ctx, e, f, was)
	_, ended := l.end(g)
	if err := errors.Join(err, ended); err != nil {
		return err
	}
	add(values{"catch-up": rate})
	return nil
}

// catchUp starts f, whose last zxid is was, and returns how many transactions per second it catches up.
func catchUp(ctx context.Context, e *ensemble, f *processes.Server, was uint64) (float64, error) {
	leader, err := e.with("leader")
	if err != nil {
		return 0, err
	}
	target, ok := zxidOf(leader)
	if !ok || target <= was || target>>32 != was>>32 {
		return 0, fmt.Errorf("cannot count the transactions between the follower's zxid %#x and the leader's %#x", was, target)
	}
	begin := time.Now()
	if err := e.launch(); err != nil {
		return 0, err
	}
	err = await(ctx, f, "to catch up", func() bool {
		is, ok := zxidOf(f)
		return ok && is >= target
	})
	return float64(target-was) / time.Since(begin).Seconds(), err
}

// zxidOf returns the zxid of the last transaction that a server has applied.
func zxidOf(s *processes.Server) (uint64, bool) {
	z, err := strconv.ParseUint(processes.Status(s.Client, "Zxid"), 0, 64)
	return z, err == nil
}

// takeFive alternates a load between three and five servers.
func takeFive(ctx context.Context, l *lab, three *ensemble, add func(values)) error {
	return l.with(ctx, three.kind.name, options{size: 5}, func(five *ensemble) error {
		return l.inRounds(add, func() (values, error) {
			a, err := l.load(ctx, three, l.timed("set")...)
			if err != nil {
				return nil, err
			}
			b, err := l.load(ctx, five, l.timed("set")...)
			if err != nil {
				return nil, err
			}
			return values{"three-set": a.PerSecond, "three-cpu": a.Use.CPUPerOperation,
				"five-set": b.PerSecond, "five-cpu": b.Use.CPUPerOperation}, nil
		})
	})
}
