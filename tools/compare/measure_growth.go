package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// sizes are the numbers of znodes with which servers are measured.
var sizes = []int{10_000, million}

// million is the number of znodes in the measures that need a large tree.
const million = 1_000_000

// nodesWritten is how many znodes the load writes to. If the tree has fewer, the load writes to all of them.
const nodesWritten = 100_000

// takeGrowth creates more and more znodes. For each number it measures a write, the memory, and how long the servers take
// to start after kill -9. With a million, it also kills only the leader.
func takeGrowth(ctx context.Context, l *lab, servers *ensemble, add func(values)) error {
	existing := 0
	for _, n := range sizes {
		if err := l.fill(ctx, servers, n-existing); err != nil {
			return err
		}
		existing = n
		if err := l.atSize(ctx, servers, n, add); err != nil {
			return err
		}
		if n == million {
			if err := l.gaps(ctx, servers, "gap-million", add); err != nil {
				return err
			}
		}
	}
	return nil
}

// atSize measures servers that have n znodes.
func (l *lab) atSize(ctx context.Context, servers *ensemble, n int, add func(values)) error {
	err := l.inRounds(add, func() (values, error) {
		r, err := l.load(ctx, servers, l.timedArgs("set", "--nodes", strconv.Itoa(min(n, nodesWritten)))...)
		if err != nil {
			return nil, err
		}
		if err := pause(ctx, settleTime); err != nil {
			return nil, err
		}
		return values{rowOf("cpu", n): r.Use.CPUPerOperation}, addMemory(servers, rowOf("memory", n), add)
	})
	if err != nil {
		return err
	}
	return l.inRounds(add, func() (values, error) {
		for _, s := range servers.servers {
			s.Kill()
		}
		d, err := servers.timeToFirstWrite(ctx)
		if err != nil {
			return nil, fmt.Errorf("start with %d znodes: %w", n, err)
		}
		return values{rowOf("start", n): d.Seconds()}, servers.start(ctx)
	})
}

// rowOf returns the ID of the row for a figure that is measured with the parameter n, such as a number of znodes or a
// delay.
func rowOf(figure string, n int) string { return fmt.Sprintf("%s-%d", figure, n) }

// catchUpRate is the load while a follower catches up, in writes per second.
const catchUpRate = 1000

// takeCatchUp kills a follower, creates a million nodes, restarts the follower under load, and measures how
// long it takes to catch up.
func takeCatchUp(ctx context.Context, l *lab, servers *ensemble, add func(values)) error {
	if err := l.fill(ctx, servers, 1000); err != nil {
		return err
	}
	follower, err := servers.serverWithRole("follower")
	if err != nil {
		return err
	}
	lastZxid, known := zxidOf(follower)
	if !known {
		return errors.New("the follower does not report its zxid")
	}
	follower.Kill()
	if err := l.fill(ctx, servers, million); err != nil {
		return err
	}
	g, err := l.startLoad(ctx, servers, "--workload", "set", "--rate", strconv.Itoa(catchUpRate), "--connections", "10",
		"--duration", "15s")
	if err != nil {
		return err
	}
	rate, err := catchUp(ctx, servers, follower, lastZxid)
	_, loadErr := l.awaitLoad(g)
	if err := errors.Join(err, loadErr); err != nil {
		return err
	}
	add(values{"catch-up": rate})
	return nil
}

// catchUp starts a follower whose last zxid is lastZxid, and returns how many transactions per second it catches up.
func catchUp(ctx context.Context, e *ensemble, follower *processes.Server, lastZxid uint64) (float64, error) {
	leader, err := e.serverWithRole("leader")
	if err != nil {
		return 0, err
	}
	target, ok := zxidOf(leader)
	if !ok || target <= lastZxid || target>>32 != lastZxid>>32 {
		return 0, fmt.Errorf("cannot count the transactions between the follower's zxid %#x and the leader's %#x", lastZxid, target)
	}
	begin := time.Now()
	if err := e.launch(); err != nil {
		return 0, err
	}
	err = await(ctx, follower, "to catch up", func() bool {
		current, ok := zxidOf(follower)
		return ok && current >= target
	})
	return float64(target-lastZxid) / time.Since(begin).Seconds(), err
}

// zxidOf returns the zxid of the last transaction that a server has applied.
func zxidOf(s *processes.Server) (uint64, bool) {
	z, err := strconv.ParseUint(processes.Status(s.Client, "Zxid"), 0, 64)
	return z, err == nil
}

// takeFive alternates a load between three and five servers.
func takeFive(ctx context.Context, l *lab, three *ensemble, add func(values)) error {
	return l.withEnsemble(ctx, three.kind.name, options{size: 5}, func(five *ensemble) error {
		return l.inRounds(add, func() (values, error) {
			withThree, err := l.load(ctx, three, l.timedArgs("set")...)
			if err != nil {
				return nil, err
			}
			withFive, err := l.load(ctx, five, l.timedArgs("set")...)
			if err != nil {
				return nil, err
			}
			return values{"five-set": withFive.PerSecond / withThree.PerSecond,
				"five-cpu": withFive.Use.CPUPerOperation / withThree.Use.CPUPerOperation}, nil
		})
	})
}
