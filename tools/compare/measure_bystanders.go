package main

import (
	"context"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// A bystander is a healthy client: it asks for little, and reads promptly. These measures time it beside the load of others.

// loadLimit ends a load that keeps a bystander waiting, so that the round still has a figure.
const loadLimit = 10 * time.Second

// besideLoad calls measure while load runs. The context of load ends when measure returns, or after loadLimit beyond d.
func besideLoad(ctx context.Context, d time.Duration, load func(context.Context) error, measure func() error) error {
	loading, stop := context.WithTimeout(ctx, d+loadLimit)
	defer stop()
	ended := make(chan error, 1)
	go func() { ended <- load(loading) }()
	err := measure()
	stop()
	return errors.Join(err, <-ended)
}

// All watchers have a recursive watch on benchNode, which changes every eventPause. Some of them are away for missedMultis
// multis that write to other znodes, and for timeAway of those events.
const (
	stayingWatchers   = 1000
	returningWatchers = 200
	missedMultis      = 600
	eventPause        = 5 * time.Millisecond
	timeAway          = time.Second
)

// renewed has the znodes that the bystander watches.
var renewed = herd{id: "beside-replays", children: 100}

// watches2 is the record of setWatches2.
type watches2 struct{ wire.SetWatches }

func (w *watches2) Append(dst []byte) []byte { return w.AppendPersistent(dst) }

// takeBesideReplays measures a bystander that renews its watches just after many watchers have asked for the events that they missed.
func takeBesideReplays(ctx context.Context, l *lab, peer string, add func(values)) error {
	ctx, cancel := context.WithTimeout(ctx, crowdTimeout)
	defer cancel()
	return withClients(ctx, l.loaded[peer], func(c *clients) error {
		writer := c.sessions[0]
		if err := renewed.create(ctx, writer); err != nil {
			return err
		}
		seen, err := writer.Set(ctx, benchNode, nil, -1)
		if err != nil {
			return err
		}
		recursive := &watches2{wire.SetWatches{RelativeZxid: seen.Mzxid, Recursive: wire.NewStrings(benchNode)}}
		ordinary := &watches2{wire.SetWatches{RelativeZxid: seen.Mzxid, Data: wire.NewStrings(renewed.childPaths()...)}}
		watch := func(m *crowdClient) error { return m.call(wire.OpSetWatches2, recursive) }
		n := l.plan.scaled(returningWatchers)
		return withCrowd(ctx, c.ensemble, 1+n+l.plan.scaled(stayingWatchers), watch, func(members crowd) error {
			away := members[:1+n]
			for _, m := range away {
				m.disconnect()
			}
			if err := writeHistory(ctx, writer, l.plan.scaled(missedMultis)); err != nil {
				return err
			}
			load := func(loading context.Context) error { return causeEvents(ctx, loading, writer) }
			return besideLoad(ctx, timeAway, load, func() error {
				ms, err := timeReturn(ctx, away, recursive, ordinary)
				if err == nil {
					add(values{"beside-replays": ms})
				}
				return err
			})
		})
	})
}

// writeHistory makes writes that a replay has to skip.
func writeHistory(ctx context.Context, c *client.Client, multis int) error {
	ops := new(client.Ops)
	for _, path := range renewed.childPaths() {
		ops.Set(path, nil, -1)
	}
	for range multis {
		if _, err := c.Multi(ctx, ops); err != nil {
			return err
		}
	}
	return nil
}

// causeEvents changes benchNode until loading ends. The events wait in the watchers' sockets, which have room for all of them.
func causeEvents(ctx, loading context.Context, c *client.Client) error {
	ticker := time.NewTicker(eventPause)
	defer ticker.Stop()
	for loading.Err() == nil {
		if _, err := c.Set(ctx, benchNode, nil, -1); err != nil {
			return err
		}
		<-ticker.C
	}
	return nil
}

// timeReturn reconnects the clients after timeAway. The first is the bystander, which renews its watches last. timeReturn
// returns how many milliseconds that takes, and fails unless all are answered.
func timeReturn(ctx context.Context, away crowd, recursive, ordinary *watches2) (float64, error) {
	if err := pause(ctx, timeAway); err != nil {
		return 0, err
	}
	if err := away.allAtOnce(func(m *crowdClient) error { return m.connect(ctx) }); err != nil {
		return 0, err
	}
	bystander, watchers := away[0], away[1:]
	if err := watchers.allAtOnce(func(m *crowdClient) error { return m.send(wire.OpSetWatches2, recursive) }); err != nil {
		return 0, err
	}
	begin := time.Now()
	if err := bystander.call(wire.OpSetWatches2, ordinary); err != nil {
		return 0, err
	}
	ms := millis(time.Since(begin))
	return ms, watchers.allAtOnce((*crowdClient).awaitReply)
}

// Each slow reader asks for slowReads znodes of slowBytes at once, and takes a reply every slowPause, which is 2 MB a second.
const (
	slowReaders    = 3
	slowReads      = 45
	slowBytes      = 900_000
	slowPause      = 450 * time.Millisecond
	bystanderBytes = 40_000
)

// large has the znodes that the slow readers read.
var large = herd{id: "beside-slow", children: slowReads}

// takeBesideSlowReaders measures a bystander that changes a znode and reads it, while others read large values slowly.
func takeBesideSlowReaders(ctx context.Context, l *lab, peer string, add func(values)) error {
	ctx, cancel := context.WithTimeout(ctx, crowdTimeout)
	defer cancel()
	return withClients(ctx, l.loaded[peer], func(c *clients) error {
		bystander := c.sessions[0]
		if err := large.create(ctx, bystander); err != nil {
			return err
		}
		paths := large.childPaths()[:min(slowReads, l.plan.scaled(slowReads))]
		for _, path := range paths {
			if _, err := bystander.Set(ctx, path, randomValue(slowBytes), -1); err != nil {
				return err
			}
		}
		ask := func(m *crowdClient) error { return askForAll(m, paths) }
		return withCrowd(ctx, c.ensemble, slowReaders, ask, func(readers crowd) error {
			var served atomic.Int64
			load := func(loading context.Context) error {
				return readers.allAtOnce(func(m *crowdClient) error {
					if readSlowly(loading, m, len(paths)+2) == nil { // a server may disconnect a slow reader instead
						served.Add(1)
					}
					return nil
				})
			}
			var longest float64
			err := besideLoad(ctx, l.plan.duration, load, func() (err error) {
				longest, err = longestWriteAndRead(ctx, bystander, l.plan.duration)
				return err
			})
			if err == nil {
				add(values{"beside-slow": longest, "beside-slow-served": float64(served.Load())})
			}
			return err
		})
	})
}

// askForAll sends reads between two writes. A server has to answer them before it applies the second write, however slow the client is.
func askForAll(m *crowdClient, paths []string) error {
	write := &wire.SetDataRequest{Path: []byte(benchNode), Version: -1}
	if err := m.send(wire.OpSetData, write); err != nil {
		return err
	}
	for _, path := range paths {
		if err := m.send(wire.OpGetData, &wire.PathWatchRequest{Path: []byte(path)}); err != nil {
			return err
		}
	}
	return m.send(wire.OpSetData, write)
}

// readSlowly reads replies slowly until loading ends, and the rest at once.
func readSlowly(loading context.Context, m *crowdClient, replies int) error {
	for range replies {
		if err := m.awaitReply(); err != nil {
			return err
		}
		_ = pause(loading, slowPause)
	}
	return nil
}

// longestWriteAndRead writes a value and reads it back, again and again for d. It returns the milliseconds of the slowest pair.
func longestWriteAndRead(ctx context.Context, c *client.Client, d time.Duration) (float64, error) {
	var took []float64
	value := randomValue(bystanderBytes)
	for end := time.Now().Add(d); len(took) == 0 || time.Now().Before(end); time.Sleep(quietPause) {
		begin := time.Now()
		if _, err := c.Set(ctx, large.path(), value, -1); err != nil {
			return 0, err
		}
		if _, _, err := c.Get(ctx, large.path()); err != nil {
			return 0, err
		}
		took = append(took, millis(time.Since(begin)))
	}
	return slices.Max(took), nil
}
