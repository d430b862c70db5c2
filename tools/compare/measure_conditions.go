package main

import (
	"context"
	"time"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
)

var (
	// roundTrips are the distances between servers, in milliseconds. They descend, because zabkeeper averages the round trips that it
	// measures, and would need seconds to notice a step from 0 to 2.
	roundTrips = []int{80, 30, 2, 0}
	// syncDelays are added to every sync, in milliseconds.
	syncDelays = []int{2, 10}
)

// takeDistance measures writes and a lock on one ensemble, whose servers are at each distance in turn. Clients are next to their server.
func takeDistance(ctx context.Context, l *lab, peer string, add func(values)) error {
	links, err := network.Open(ensembleSize)
	if err != nil {
		return err
	}
	defer links.Close()
	return l.withWarm(ctx, peer, options{machines: links.Specs()}, func(c *clients) error {
		return l.inRounds(add, func() (values, error) {
			v := values{}
			for _, ms := range roundTrips {
				links.Shape(network.Everywhere(network.Link{Delay: time.Duration(ms) * time.Millisecond / 2}))
				if v[rowOf("lock", ms)], err = c.handOvers(ctx, l.plan.duration/2); err == nil && ms > 0 {
					err = c.writes(ctx, v, "apart", ms, l.plan.duration)
				}
				if err != nil {
					return nil, err
				}
			}
			return v, nil
		})
	})
}

// takeSlowSyncs measures writes on one ensemble, whose syncs have each delay in turn.
func takeSlowSyncs(ctx context.Context, l *lab, peer string, add func(values)) error {
	disk, err := disks.NewSlow()
	if err != nil {
		return err
	}
	defer disk.Close()
	return l.withWarm(ctx, peer, options{disk: disk}, func(c *clients) error {
		return l.inRounds(add, func() (values, error) {
			v := values{}
			for _, ms := range syncDelays {
				disk.Set(time.Duration(ms) * time.Millisecond)
				if err := c.writes(ctx, v, "sync", ms, l.plan.duration/2); err != nil {
					return nil, err
				}
			}
			return v, nil
		})
	})
}

// withWarm starts an ensemble, warms it up, and calls do with clients of it.
func (l *lab) withWarm(ctx context.Context, peer string, o options, do func(*clients) error) error {
	return l.with(ctx, peer, o, func(e *ensemble) error {
		if err := l.warm(ctx, e); err != nil {
			return err
		}
		return withClients(ctx, e, do)
	})
}
