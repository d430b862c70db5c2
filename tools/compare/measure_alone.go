package main

import (
	"context"
	"time"
)

// singleServer is the ensemble for measuring the start-up time. Three servers would compete for the CPUs while they
// start.
var singleServer = options{size: 1, largeTree: true}

// takeStartAlone measures how long a single server with ten million znodes takes to start after kill -9.
func takeStartAlone(ctx context.Context, l *lab, peer string, add func(values)) error {
	return l.withEnsemble(ctx, peer, singleServer, func(e *ensemble) error {
		znodes := l.plan.scaled(10 * million)
		if err := withClients(ctx, e, func(c *clients) error { return createMany(ctx, c.sessions[0], znodes) }); err != nil {
			return err
		}
		return l.inRounds(add, func() (values, error) {
			took, err := e.restart(ctx)
			return values{"start-alone": took.Seconds()}, err
		})
	})
}

// restart kills the servers, and returns the time from their launch to the first write.
func (e *ensemble) restart(ctx context.Context) (time.Duration, error) {
	for _, s := range e.servers {
		s.Kill()
	}
	return e.timeToFirstWrite(ctx)
}
