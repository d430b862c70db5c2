package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// values are the results of a run of a measure, by row of the table.
type values map[string]float64

// measure is an experiment.
type measure struct {
	id    string
	title string
	alone bool     // it starts its own ensembles and runs all rounds; otherwise it runs one round on those that stay up
	peers []string // the peers that it can measure; nil for all except floor
	take  func(ctx context.Context, l *lab, peer string, add func(values)) error
}

// onOwn is for measures that need one ensemble of their own.
func onOwn(take func(ctx context.Context, l *lab, e *ensemble, add func(values)) error) func(context.Context, *lab,
	string, func(values)) error {
	return func(ctx context.Context, l *lab, peer string, add func(values)) error {
		return l.with(ctx, peer, options{}, func(e *ensemble) error { return take(ctx, l, e, add) })
	}
}

// onFresh is onOwn with a new ensemble for each round.
func onFresh(take func(ctx context.Context, l *lab, e *ensemble, add func(values)) error) func(context.Context, *lab,
	string, func(values)) error {
	return func(ctx context.Context, l *lab, peer string, add func(values)) error {
		for range l.plan.rounds {
			if err := onOwn(take)(ctx, l, peer, add); err != nil {
				return err
			}
		}
		return nil
	}
}

// zooKeepers speak ZooKeeper's protocol.
var zooKeepers = []string{zabkeeper, zooKeeper}

// withFloor is for the operations that floor knows.
var withFloor = peerNames

// ours is for measures that only compare zabkeeper with itself.
var ours = []string{zabkeeper}

var measures = []measure{
	{id: "set", title: "set, 50 connections x 10 in flight", peers: withFloor, take: underLoad(writeValues, "set")},
	{id: "set-deep", title: "set, 50 x 100", peers: withFloor,
		take: underLoad(costing("set-deep", "cpu-write-deep"), "set", "--in-flight", "100")},
	{id: "set-1k", title: "set of 1 KiB, 50 x 10", peers: withFloor, take: underLoad(perSecond("set-1k"), "set", "--value", "1024")},
	{id: "create", title: "create, 200 x 10", peers: zooKeepers, take: underLoad(perSecond("create"), "create")},
	{id: "get", title: "get, 50 x 10", peers: withFloor, take: underLoad(readValues, "get")},
	{id: "get-wide", title: "get, 200 x 100", peers: withFloor,
		take: underLoad(costing("get-wide", "cpu-read-wide"), "get", "--connections", "200", "--in-flight", "100")},
	{id: "list", title: "list of 100 children, 50 x 10", peers: zooKeepers, take: underLoad(perSecond("list"), "list")},
	{id: "mixed", title: "90 % get, 10 % set, 50 x 10", take: underLoad(perSecond("mixed"), "mixed")},
	{id: "mixed-wide", title: "90 % get, 10 % set, 200 x 10", take: underLoad(perSecond("mixed-wide"), "mixed", "--connections", "200")},
	{id: "latency", title: "set, one at a time", peers: withFloor, take: underLoad(latencyValues, "latency")},
	{id: "watch", title: "1,000 watchers of one znode", peers: zooKeepers, take: underLoad(watchValues, "watch")},
	{id: "loaded", title: "resident memory after the load", take: takeLoaded},
	{id: "distance", title: "writes and a lock at a distance", alone: true, peers: zooKeepers, take: takeDistance},
	{id: "slow-sync", title: "writes with slow syncs", alone: true, peers: zooKeepers, take: takeSlowSyncs},
	{id: "snapshot", title: "writes during a snapshot of 1,000,000 znodes", alone: true, peers: zooKeepers, take: takeSnapshot},
	{id: "fresh", title: "resident memory of servers that have done nothing", alone: true, take: onFresh(takeFresh)},
	{id: "start", title: "cold start of empty servers", alone: true, take: takeStart},
	{id: "gap", title: "kill -9 of the leader", alone: true, take: onOwn(takeGap)},
	{id: "idle-sessions", title: "memory of idle sessions", alone: true, peers: zooKeepers, take: onFresh(takeIdleSessions)},
	{id: "sessions", title: "many open sessions", alone: true, peers: zooKeepers, take: onOwn(takeSessions)},
	{id: "growth", title: "more and more znodes", alone: true, peers: zooKeepers, take: onOwn(takeGrowth)},
	{id: "catch-up", title: "a follower that missed 1,000,000 transactions", alone: true, peers: ours, take: onFresh(takeCatchUp)},
	{id: "five", title: "five servers against three", alone: true, peers: ours, take: onOwn(takeFive)},
}

// on reports whether the measure can be taken on a peer.
func (m *measure) on(peer string) bool {
	return m.peers == nil && peer != floor || slices.Contains(m.peers, peer)
}

// chosen returns the measures with the given IDs, or those that fill the rows with the given IDs. Without IDs
// it returns all measures.
func chosen(ids []string) ([]measure, error) {
	if len(ids) == 0 {
		return measures, nil
	}
	wanted := map[string]bool{}
	for _, id := range ids {
		if i := slices.IndexFunc(rows(), func(r tableRow) bool { return r.id == id }); i >= 0 {
			id = rows()[i].measure
		}
		if _, known := measureOf(id); !known {
			return nil, fmt.Errorf("unknown measure or row %q, use some of %s", id, strings.Join(measureIDs(), ", "))
		}
		wanted[id] = true
	}
	return slices.DeleteFunc(slices.Clone(measures), func(m measure) bool { return !wanted[m.id] }), nil
}

func measureIDs() (ids []string) {
	for _, m := range measures {
		ids = append(ids, m.id)
	}
	return ids
}
