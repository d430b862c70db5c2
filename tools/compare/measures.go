package main

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// values are the results of a run of a measure, by row of the table.
type values map[string]float64

// measure is an experiment that produces values for one or more rows of the table.
type measure struct {
	id    string
	title string
	// setup describes the ensembles on which the function 'take' runs one round. If setup is nil, that function starts
	// its own ensembles and runs all rounds.
	setup *setup
	peers []string // the peers that it can measure; nil means all except floor
	take  func(ctx context.Context, l *lab, peer string, add func(values)) error
}

// onOwnEnsemble is for measures that need one ensemble of their own.
func onOwnEnsemble(take func(ctx context.Context, l *lab, e *ensemble, add func(values)) error) func(context.Context, *lab,
	string, func(values)) error {
	return func(ctx context.Context, l *lab, peer string, add func(values)) error {
		return l.withEnsemble(ctx, peer, options{}, func(e *ensemble) error { return take(ctx, l, e, add) })
	}
}

// onFresh is onOwnEnsemble with a new ensemble for each round.
func onFresh(take func(ctx context.Context, l *lab, e *ensemble, add func(values)) error) func(context.Context, *lab,
	string, func(values)) error {
	return func(ctx context.Context, l *lab, peer string, add func(values)) error {
		for range l.plan.rounds {
			if err := onOwnEnsemble(take)(ctx, l, peer, add); err != nil {
				return err
			}
		}
		return nil
	}
}

// zooKeepers are the peers that implement all of ZooKeeper's protocol.
var zooKeepers = []string{zabkeeper, zooKeeper}

// withFloor lists all peers, including the minimal server of tools/floor. That server implements few operations, so only
// some measures can use this list.
var withFloor = peerNames

// zabkeeperOnly is for measures that only compare zabkeeper with itself.
var zabkeeperOnly = []string{zabkeeper}

// Arguments of the load generator.
var (
	// oneRequestEach is how most applications use a server: many clients, each of which waits for its reply.
	oneRequestEach = []string{"--connections", "200", "--in-flight", "1"}
	// largeValues gives each of four clients one znode.
	largeValues = []string{"--connections", "4", "--in-flight", "1", "--nodes", "4", "--value", "200000"}
)

var measures = slices.Concat(programMeasures(), []measure{
	{id: "set", title: "set, 50 connections x 10 in flight", setup: plain, peers: withFloor, take: underLoad(writeValues, "set")},
	{id: "set-deep", title: "set, 50 x 100", setup: plain, peers: withFloor,
		take: underLoad(perSecond("set-deep"), "set", "--in-flight", "100")},
	{id: "set-1k", title: "set of 1 KiB, 50 x 10", setup: plain, peers: withFloor,
		take: underLoad(perSecond("set-1k"), "set", "--value", "1024")},
	{id: "create", title: "create, 200 x 10", setup: plain, peers: zooKeepers, take: underLoad(perSecond("create"), "create")},
	{id: "get", title: "get, 50 x 10", setup: plain, peers: withFloor, take: underLoad(readValues, "get")},
	{id: "list", title: "list of 100 children, 50 x 10", setup: plain, peers: zooKeepers, take: underLoad(perSecond("list"), "list")},
	{id: "mixed", title: "90 % get, 10 % set, 50 x 10", setup: plain, take: underLoad(perSecond("mixed"), "mixed")},
	{id: "set-single", title: "set, 200 x 1", setup: plain, peers: zooKeepers,
		take: underLoad(perSecond("set-single"), "set", oneRequestEach...)},
	{id: "get-single", title: "get, 200 x 1", setup: plain, peers: zooKeepers,
		take: underLoad(perSecond("get-single"), "get", oneRequestEach...)},
	{id: "latency", title: "set, one at a time", setup: plain, peers: withFloor, take: underLoad(latencyValues("latency"), "latency")},
	{id: "watch", title: "1,000 watchers of one znode", setup: plain, peers: zooKeepers, take: underLoad(watchValues, "watch")},
	{id: "loaded", title: "resident memory after the load", setup: plain, take: takeLoaded},
	{id: "idle", title: "CPU of idle servers", setup: idling, take: takeIdle},
	{id: "distant-sync", title: "the request sync at a distance", setup: distant, peers: zooKeepers, take: takeDistantSync},
	{id: "set-large", title: "set of 200 KB, 4 x 1", setup: forLargeValues, peers: zooKeepers,
		take: underLoad(withCPUTime("set-large", "cpu-write-large"), "set", largeValues...)},
	{id: "set-tls", title: "set with TLS, 50 x 10", setup: encrypted, peers: zooKeepers, take: underLoad(perSecond("set-tls"), "set")},
	{id: "get-tls", title: "get with TLS, 50 x 10", setup: encrypted, peers: zooKeepers, take: underLoad(perSecond("get-tls"), "get")},
	{id: "set-single-tls", title: "set with TLS, 200 x 1", setup: encrypted, peers: zooKeepers,
		take: underLoad(perSecond("set-single-tls"), "set", oneRequestEach...)},
	{id: "latency-tls", title: "set with TLS, one at a time", setup: encrypted, peers: zooKeepers,
		take: underLoad(latencyValues("latency-tls"), "latency")},
	{id: "distance", title: "writes and a lock at a distance", setup: movable, peers: zooKeepers, take: takeDistance},
	{id: "slow-sync", title: "writes with slow syncs", setup: slowDisks, peers: zooKeepers, take: takeSlowSyncs},
	{id: "snapshot", title: "writes during a snapshot of 1,000,000 znodes", peers: zooKeepers, take: takeSnapshot},
	{id: "fresh", title: "resident memory of servers that have done nothing", take: onFresh(takeFresh)},
	{id: "start", title: "cold start of empty servers", take: takeStart},
	{id: "gap", title: "kill -9 of the leader", take: onOwnEnsemble(takeGap)},
	{id: "idle-sessions", title: "memory of idle sessions", peers: zooKeepers, take: onFresh(takeIdleSessions)},
	{id: "sessions", title: "many open sessions", peers: zooKeepers, take: onOwnEnsemble(takeSessions)},
	{id: "growth", title: "more and more znodes", peers: zooKeepers, take: onOwnEnsemble(takeGrowth)},
	{id: "catch-up", title: "a follower that missed 1,000,000 transactions", peers: zabkeeperOnly, take: onFresh(takeCatchUp)},
	{id: "five", title: "five servers against three", peers: zabkeeperOnly, take: onOwnEnsemble(takeFive)},
	{id: "start-alone", title: "start of one server with 10,000,000 znodes", peers: zooKeepers, take: takeStartAlone},
}, crowdMeasures())

// supports reports whether the measure can be taken on a peer.
func (m *measure) supports(peer string) bool {
	return m.peers == nil && peer != floor || slices.Contains(m.peers, peer)
}

// selectMeasures returns the measures with the given IDs, or those that fill the rows with the given IDs. Without IDs
// it returns all measures.
func selectMeasures(ids []string) ([]measure, error) {
	if len(ids) == 0 {
		return measures, nil
	}
	wanted := map[string]bool{}
	for _, id := range ids {
		if id == "programs" {
			for _, p := range programs {
				wanted[p.id] = true
			}
			continue
		}
		if r, isRow := rowNamed(id); isRow {
			id = r.measure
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
