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
	return l.withEnsemble(ctx, peer, options{machines: links.Specs()}, func(e *ensemble) error {
		if err := l.warm(ctx, e); err != nil {
			return err
		}
		return l.inRounds(add, func() (values, error) {
			if err := e.start(ctx); err != nil { // the follower that the last round has stopped
				return nil, err
			}
			ms, err := burstWithoutNearFollower(ctx, e, links, &l.plan)
			return values{"burst": ms}, err
		})
	})
}

// burstWithoutNearFollower lets the leader get used to a near quorum, stops the near follower, and makes single writes for the
// plan's duration. It returns the milliseconds of the burst that follows.
func burstWithoutNearFollower(ctx context.Context, e *ensemble, links *network.Namespaces, p *plan) (float64, error) {
	ctx, cancel := context.WithTimeout(ctx, p.duration+clientsTimeout)
	defer cancel()
	leader, err := e.serverWithRole("leader")
	if err != nil {
		return 0, err
	}
	near, err := e.serverWithRole("follower")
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
	// withClients would also connect to the near follower, and wait for it when it closes its sessions.
	session, err := client.Dial(ctx, client.Options{Servers: []string{leader.Client}, SessionTimeout: clientsTimeout})
	if err != nil {
		return 0, err
	}
	defer func() { _ = session.Close(ctx) }() // otherwise it times out
	if err := createBenchNode(ctx, session); err != nil {
		return 0, err
	}
	inFlight := p.scaled(burstInFlight)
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
