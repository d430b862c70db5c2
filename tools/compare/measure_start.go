package main

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"
)

// settleTime is how long servers idle before their memory is measured.
const settleTime = 5 * time.Second

// takeStart measures how long empty servers take to start.
func takeStart(ctx context.Context, l *lab, peer string, add func(values)) error {
	return l.inRounds(add, func() (values, error) {
		e, err := l.ensemble(peer, options{})
		if err != nil {
			return nil, err
		}
		d, err := e.timeToFirstWrite(ctx)
		return values{"start-empty": d.Seconds()}, errors.Join(err, e.remove())
	})
}

func takeGap(ctx context.Context, l *lab, e *ensemble, add func(values)) error {
	if err := l.warm(ctx, e); err != nil {
		return err
	}
	return l.gaps(ctx, e, "gap", add)
}

// gaps measures repeatedly how long writes stop when the leader is killed.
func (l *lab) gaps(ctx context.Context, e *ensemble, row string, add func(values)) error {
	return l.inRounds(add, func() (values, error) {
		seconds, err := l.gap(ctx, e)
		return values{row: seconds}, err
	})
}

// The times of a failover, from the start of the writes.
const (
	gapKill    = time.Second
	gapRestart = 6 * time.Second
	gapEnd     = 7 * time.Second
)

// gap kills the leader during writes, restarts it, and returns the longest time without an acknowledged
// write in seconds.
func (l *lab) gap(ctx context.Context, servers *ensemble) (float64, error) {
	generator, err := l.startLoad(ctx, servers, "--workload", "failover", "--duration", gapEnd.String())
	if err != nil {
		return 0, err
	}
	killErr := func() error {
		if err := pause(ctx, gapKill); err != nil {
			return err
		}
		leader, err := servers.serverWithRole("leader")
		if err != nil {
			return err
		}
		leader.Kill()
		if err := pause(ctx, gapRestart-gapKill); err != nil {
			return err
		}
		return servers.launch()
	}()
	r, err := l.awaitLoad(generator)
	if err = errors.Join(killErr, err); err != nil {
		return 0, err
	}
	if r.Failover == nil || r.Operations == 0 {
		return 0, errors.New("nothing was written")
	}
	return r.Failover.LongestGapMs / 1e3, servers.start(ctx) // restarts the killed server for the next round
}

const (
	// fillConnections is low, so that servers are not overwhelmed when a garbage collector or a
	// snapshot stops them for a moment. How fast they create the nodes does not matter.
	fillConnections = "4"
	// fillPiece is how many nodes one load creates, and fillAttempts is the most times that such a load is tried. A
	// failed attempt, for example after a lost connection, is logged. It fails the measure only if it is the last one,
	// because creating the nodes is only preparation.
	fillPiece    = 100_000
	fillAttempts = 3
)

// fill creates znodes, and does not delete them afterwards.
func (l *lab) fill(ctx context.Context, e *ensemble, nodes int) error {
	for made := 0; made < nodes; made += fillPiece {
		if err := l.fillPiece(ctx, e, min(fillPiece, nodes-made)); err != nil {
			return fmt.Errorf("create %d nodes, %d exist: %w", nodes, made, err)
		}
	}
	return nil
}

func (l *lab) fillPiece(ctx context.Context, e *ensemble, nodes int) (err error) {
	for range fillAttempts {
		if _, err = l.load(ctx, e, "--workload", "fill", "--connections", fillConnections, "--nodes",
			strconv.Itoa(nodes)); err == nil {
			return nil
		}
		l.logf("%s: %v\n", e.kind.name, err)
		if err := e.await(ctx); err != nil {
			return err
		}
	}
	return err
}
