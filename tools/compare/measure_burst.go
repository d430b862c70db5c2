package main

import (
	"context"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
)

// A burst is burstInFlight writes of burstBytes at a time, each followed by another until burstRoundTrips are done.
const (
	burstInFlight   = 200
	burstRoundTrips = 4
	burstBytes      = 10_000
	// farRoundTrip is the distance of one follower from the two other servers.
	farRoundTrip = 50 * time.Millisecond
)

// takeBurst measures the first burst of writes at a leader whose near follower has stopped, so that the quorum needs the far one.
func takeBurst(ctx context.Context, l *lab, peer string, add func(values)) error {
	links, err := network.Open(ensembleSize)
	if err != nil {
		return err
	}
	defer links.Close()
	return l.withWarm(ctx, peer, options{machines: links.Specs()}, func(c *clients) error {
		return l.inRounds(add, func() (values, error) {
			if err := c.ensemble.start(ctx); err != nil { // the follower that the last round has stopped
				return nil, err
			}
			ms, err := c.burstWithoutNearFollower(ctx, links, &l.plan)
			return values{"burst": ms}, err
		})
	})
}

// burstWithoutNearFollower lets the leader get used to a near quorum, stops the near follower, and makes single writes for the
// plan's duration. It returns the milliseconds of the burst that follows.
func (c *clients) burstWithoutNearFollower(ctx context.Context, links *network.Namespaces, p *plan) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, p.duration+clientsTimeout)
	defer cancel()
	leader, err := c.ensemble.serverWithRole("leader")
	if err != nil {
		return 0, err
	}
	near, err := c.ensemble.serverWithRole("follower")
	if err != nil {
		return 0, err
	}
	isNear := func(id int) bool { return id == leader.ID || id == near.ID }
	links.Shape(func(from, to int) network.Link {
		if isNear(from) && isNear(to) {
			return network.Link{}
		}
		return network.Link{Delay: farRoundTrip / 2}
	})
	session, inFlight := c.sessions[leader.ID-1], p.scaled(burstInFlight)
	for range 2 {
		if _, err := timeBurst(ctx, session, inFlight); err != nil {
			return 0, err
		}
	}
	near.End(stopTimeout)
	if _, err := writesDuring(ctx, session, func() error { return pause(ctx, p.duration) }); err != nil {
		return 0, err
	}
	return timeBurst(ctx, session, inFlight)
}

// timeBurst returns the milliseconds of a burst.
func timeBurst(ctx context.Context, c *client.Client, inFlight int) (float64, error) {
	var data [][]byte // all different, because a server may compress a batch
	for range inFlight * burstRoundTrips {
		data = append(data, randomValue(burstBytes))
	}
	begin := time.Now()
	err := inParallel(inFlight, func(i int) error {
		for _, value := range data[i*burstRoundTrips:][:burstRoundTrips] {
			if _, err := c.Set(ctx, benchNode, value, -1); err != nil {
				return err
			}
		}
		return nil
	})
	return millis(time.Since(begin)), err
}
