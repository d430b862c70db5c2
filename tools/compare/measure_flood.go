package main

import (
	"context"
	"errors"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
)

// In a flood, one client keeps floodMultis multis in flight, each with writesPerMulti writes. After floodRampUp, the
// flood has filled the server's queues.
const (
	floodMultis    = 500
	writesPerMulti = 1000
	floodRampUp    = 500 * time.Millisecond
)

// takeFlood measures the writes of a client that makes one write at a time, while another client floods the same
// follower.
func takeFlood(ctx context.Context, l *lab, peer string, add func(values)) error {
	return withClients(ctx, l.loaded[peer], func(c *clients) error {
		s, err := c.ensemble.serverWithRole("follower")
		if err != nil {
			return err
		}
		quiet, busy := c.sessions[s.ID-1], c.sessions[s.ID-1+len(c.ensemble.servers)]
		ended := make(chan error, 1)
		go func() { ended <- flood(ctx, busy, l.plan.scaled(floodMultis), floodRampUp+l.plan.duration) }()
		if err := pause(ctx, floodRampUp); err != nil {
			return errors.Join(err, <-ended)
		}
		took, err := writesDuring(ctx, quiet, func() error { return <-ended })
		if err == nil {
			add(values{"flood": median(took)})
		}
		return err
	})
}

func flood(ctx context.Context, c *client.Client, multis int, d time.Duration) error {
	ops := new(client.Ops)
	for range writesPerMulti {
		ops.Set(benchNode, nil, -1)
	}
	end := time.Now().Add(d)
	return inParallel(multis, func(int) (err error) {
		for err == nil && time.Now().Before(end) {
			_, err = c.Multi(ctx, ops)
		}
		return err
	})
}
