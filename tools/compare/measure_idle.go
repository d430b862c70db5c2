package main

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/sys/unix"
)

// takeIdle measures the share of one core that all servers together use while no client is connected.
func takeIdle(ctx context.Context, l *lab, peer string, add func(values)) error {
	servers := l.loaded[peer]
	before, err := servers.exactCPU()
	if err != nil {
		return err
	}
	begin := time.Now()
	if err := pause(ctx, l.plan.duration); err != nil {
		return err
	}
	after, err := servers.exactCPU()
	if err != nil {
		return err
	}
	percent := 100 * (after - before).Seconds() / time.Since(begin).Seconds()
	// Check that they work, because servers that do not serve would use little CPU, too.
	if _, err := servers.serverWithRole("leader"); err != nil {
		return err
	}
	add(values{"idle": percent})
	return nil
}

// exactCPU returns the CPU time that the servers have used. It reads their clocks, because /proc counts in steps of
// 10 ms, which is more than an idle server uses in a second.
func (e *ensemble) exactCPU() (time.Duration, error) {
	var sum time.Duration
	for _, s := range e.servers {
		var used unix.Timespec
		if err := unix.ClockGettime(cpuClock(s.PID()), &used); err != nil {
			return 0, fmt.Errorf("read the CPU time of server %d: %w", s.ID, err)
		}
		sum += time.Duration(used.Nano())
	}
	return sum, nil
}

// cpuClock returns Linux's ID of the clock that counts the CPU time of a process, as clock_getcpuclockid(3) does.
func cpuClock(pid int) int32 {
	const scheduled = 2 // CPUCLOCK_SCHED
	return int32(^pid<<3 | scheduled)
}
