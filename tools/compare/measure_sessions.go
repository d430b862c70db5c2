package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

const (
	// sessionsWanted is the number of sessions, if the limit on open files allows it.
	sessionsWanted = 20_000
	// filesReserved is how many files the load generator needs in addition to its sessions.
	filesReserved = 100
)

// sessionsPossible returns how many sessions a load generator can open on this machine.
func sessionsPossible() (int, error) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
		return 0, fmt.Errorf("ulimit -n: %w", err)
	}
	return int(min(sessionsWanted, limit.Max-filesReserved)), nil
}

// takeIdleSessions opens many sessions on fresh servers to measure the memory for a session.
func takeIdleSessions(ctx context.Context, l *lab, e *ensemble, add func(values)) error {
	n, err := sessionsPossible()
	if err != nil {
		return err
	}
	r, err := l.load(ctx, e, "--workload", "sessions", "--connections", strconv.Itoa(n), "--duration",
		settleTime.String())
	if err != nil {
		return err
	}
	add(values{"sessions-open": float64(n), "memory-session": r.Sessions.KBPerSession})
	return nil
}

// takeSessions opens many sessions on warm servers, round by round, to measure how fast that is and how they affect writes.
func takeSessions(ctx context.Context, l *lab, e *ensemble, add func(values)) error {
	n, err := sessionsPossible()
	if err != nil {
		return err
	}
	if err := l.warm(ctx, e); err != nil {
		return err
	}
	return l.inRounds(add, func() (values, error) { return l.withSessions(ctx, e, n) })
}

// loadSlack is how much longer the sessions stay open than the writes are measured.
const loadSlack = 10 * time.Second

// withSessions measures writes without and with idle sessions.
func (l *lab) withSessions(ctx context.Context, servers *ensemble, n int) (values, error) {
	without, err := l.load(ctx, servers, l.timedArgs("set")...)
	if err != nil {
		return nil, err
	}
	idle, err := l.startLoad(ctx, servers, "--workload", "sessions", "--connections", strconv.Itoa(n), "--duration",
		(l.plan.duration + loadSlack).String())
	if err != nil {
		return nil, err
	}
	with, withErr := func() (float64, error) {
		if err := awaitSessions(ctx, servers, n); err != nil {
			return 0, err
		}
		r, err := l.load(ctx, servers, l.timedArgs("set")...)
		if err != nil {
			return 0, err
		}
		if openSessions(servers) < n {
			return 0, errors.New("the sessions ended before the writes")
		}
		return r.PerSecond, nil
	}()
	if withErr != nil {
		_ = idle.cmd.Cancel() // the sessions are no longer needed
	}
	opened, err := l.awaitLoad(idle)
	if err := errors.Join(withErr, err); err != nil {
		return nil, err
	}
	return values{"sessions-rate": opened.PerSecond, "sessions-share": with / without.PerSecond}, nil
}

// openSessions returns how many connections the servers have.
func openSessions(e *ensemble) (sum int) {
	for _, s := range e.servers {
		n, _ := strconv.Atoi(client.Line(processes.Word(s.Client, "mntr"), "zk_num_alive_connections"))
		sum += n
	}
	return sum
}

func awaitSessions(ctx context.Context, e *ensemble, n int) error {
	return await(ctx, e.servers[0], fmt.Sprintf("%d sessions", n), func() bool {
		return openSessions(e) >= n
	})
}
