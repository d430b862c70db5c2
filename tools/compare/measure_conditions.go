package main

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
)

var (
	// roundTrips are the round-trip times between servers, in milliseconds. They are in descending order, because
	// zabkeeper averages the round trips that it measures, and would need seconds to notice a rise from 0 to 2.
	roundTrips = []int{30, 2, 0}
	// syncDelays are added to every sync, in milliseconds.
	syncDelays = []int{2, 10}
)

// takeDistance measures writes and a lock on one ensemble, whose servers are at each distance in turn. Clients are next to their server.
func takeDistance(ctx context.Context, l *lab, peer string, add func(values)) error {
	return withClients(ctx, l.loaded[peer], func(c *clients) (err error) {
		v := values{}
		for _, ms := range roundTrips {
			c.ensemble.links.Shape(network.Everywhere(network.Link{Delay: time.Duration(ms) * time.Millisecond / 2}))
			if v[rowOf("lock", ms)], err = c.handOvers(ctx, l.plan.duration/2); err == nil && ms > 0 {
				err = c.timeWrites(ctx, v, "apart", ms, l.plan.duration)
			}
			if err != nil {
				return err
			}
		}
		add(v)
		return nil
	})
}

// takeDistantSync measures sync requests, one at a time, with a client that is next to its server.
func takeDistantSync(ctx context.Context, l *lab, peer string, add func(values)) error {
	result := values{}
	for _, role := range roles {
		s, err := l.loaded[peer].serverWithRole(role)
		if err != nil {
			return err
		}
		ms, err := timeSyncs(ctx, s.Client, l.plan.duration/2)
		if err != nil {
			return fmt.Errorf("sync at the %s: %w", role, err)
		}
		result["distant-sync-"+role] = ms
	}
	add(result)
	return nil
}

// timeSyncs returns the median time of a sync request at a server, in milliseconds.
func timeSyncs(ctx context.Context, address string, d time.Duration) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, d+clientsTimeout)
	defer cancel()
	c, err := client.Dial(ctx, client.Options{Servers: []string{address}, SessionTimeout: clientsTimeout})
	if err != nil {
		return 0, err
	}
	ms, err := medianTime(d, func() error { return c.Sync(ctx, "/") })
	return ms, errors.Join(err, c.Close(ctx))
}

// takeSlowSyncs measures writes on one ensemble, whose syncs have each delay in turn.
func takeSlowSyncs(ctx context.Context, l *lab, peer string, add func(values)) error {
	return withClients(ctx, l.loaded[peer], func(c *clients) error {
		v := values{}
		for _, ms := range syncDelays {
			c.ensemble.disk.Set(time.Duration(ms) * time.Millisecond)
			if err := c.timeWrites(ctx, v, "sync", ms, l.plan.duration/2); err != nil {
				return err
			}
		}
		add(v)
		return nil
	})
}
