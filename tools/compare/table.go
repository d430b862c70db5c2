package main

import (
	"fmt"
	"slices"
)

// tableRow is a line of the table.
type tableRow struct {
	id            string
	measure       string
	title         string
	unit          string
	digits        int // decimal places
	lowerIsBetter bool
	scale         string // rows with the same value share the chart's scale; empty for a scale of its own
}

// section is a part of the table.
type section struct {
	title string
	chart string // file name of the chart, without extension
	rows  []tableRow
}

const (
	perSecondUnit = "/s"
	ratioUnit     = "x"
)

var sections = []section{
	{"Application-like workloads: time", "programs", programRows("")},
	{"Application-like workloads: CPU time of all servers", "programs-cpu", programRows("-cpu")},
	{"Operations per second (connections x requests in flight)", "throughput", []tableRow{
		{id: "set", measure: "set", title: "set 50x10", unit: perSecondUnit},
		{id: "set-deep", measure: "set-deep", title: "set 50x100", unit: perSecondUnit},
		{id: "set-1k", measure: "set-1k", title: "set 50x10, 1 KiB", unit: perSecondUnit},
		{id: "set-large", measure: "set-large", title: "set 4x1, 200 KB", unit: perSecondUnit},
		{id: "set-single", measure: "set-single", title: "set 200x1", unit: perSecondUnit},
		{id: "set-tls", measure: "set-tls", title: "set 50x10, TLS", unit: perSecondUnit},
		{id: "set-single-tls", measure: "set-single-tls", title: "set 200x1, TLS", unit: perSecondUnit},
		{id: "create", measure: "create", title: "create 200x10", unit: perSecondUnit},
		{id: "get", measure: "get", title: "get 50x10", unit: perSecondUnit},
		{id: "get-single", measure: "get-single", title: "get 200x1", unit: perSecondUnit},
		{id: "get-tls", measure: "get-tls", title: "get 50x10, TLS", unit: perSecondUnit},
		{id: "list", measure: "list", title: "list of 100 children 50x10", unit: perSecondUnit},
		{id: "mixed", measure: "mixed", title: "90 % get, 10 % set 50x10", unit: perSecondUnit},
	}},
	{"Latency", "latency", []tableRow{
		{id: "latency-p50", measure: "latency", title: "set, one at a time, p50", unit: "ms", digits: 3, lowerIsBetter: true},
		{id: "latency-p99", measure: "latency", title: "set, one at a time, p99", unit: "ms", digits: 3, lowerIsBetter: true},
		{id: "latency-tls-p50", measure: "latency-tls", title: "set, one at a time, TLS, p50", unit: "ms", digits: 3, lowerIsBetter: true},
		{id: "latency-tls-p99", measure: "latency-tls", title: "set, one at a time, TLS, p99", unit: "ms", digits: 3, lowerIsBetter: true},
		{id: "set-p99", measure: "set", title: "set 50x10, p99", unit: "ms", digits: 1, lowerIsBetter: true},
		{id: "watch", measure: "watch", title: "1,000 watchers, change to last event", unit: "ms", digits: 2, lowerIsBetter: true},
	}},
	{"One write at a time, at a distance and with slow disks", "distance", slowRows()},
	{"Latency of sync between regions", "sync", distantSyncRows()},
	{"Lock throughput with six contenders", "lock", lockRows()},
	{"2,000 writes a second while 1,000,000 znodes are snapshotted", "snapshot", []tableRow{
		{id: "snapshot-p50", measure: "snapshot", title: "write during a snapshot, p50", unit: "ms", digits: 1, lowerIsBetter: true},
		{id: "snapshot-p99", measure: "snapshot", title: "write during a snapshot, p99", unit: "ms", digits: 1, lowerIsBetter: true},
		{id: "snapshot-p999", measure: "snapshot", title: "write during a snapshot, p99.9", unit: "ms", digits: 1, lowerIsBetter: true},
		{id: "snapshot-seconds", measure: "snapshot", title: "length of the snapshot", unit: "s", digits: 1, lowerIsBetter: true},
	}},
	{"What an operation costs, all servers together", "cost", []tableRow{
		{id: "cpu-write", measure: "set", title: "CPU of a write, set 50x10", unit: "µs", digits: 2, lowerIsBetter: true},
		{id: "cpu-write-large", measure: "set-large", title: "CPU of a write, set 4x1, 200 KB", unit: "µs", lowerIsBetter: true},
		{id: "cpu-read", measure: "get", title: "CPU of a read, get 50x10", unit: "µs", digits: 2, lowerIsBetter: true},
		{id: "disk-write", measure: "set", title: "disk bytes of a 100-byte write", unit: "B", lowerIsBetter: true},
		{id: "idle", measure: "idle", title: "no operations: share of one core", unit: "%", digits: 2, lowerIsBetter: true},
	}},
	{"Resident memory of a server", "memory", []tableRow{
		{id: "memory-fresh", measure: "fresh", title: "fresh", unit: "MB", digits: 1, lowerIsBetter: true},
		{id: "memory-load", measure: "loaded", title: "after the load", unit: "MB", digits: 1, lowerIsBetter: true},
		{id: "memory-session", measure: "idle-sessions", title: "an idle session, all servers", unit: "KB", digits: 2, lowerIsBetter: true},
	}},
	{"Start and failover", "time", []tableRow{
		{id: "start-empty", measure: "start", title: "cold start to first write, empty", unit: "s", digits: 3, lowerIsBetter: true},
		{id: "start-alone", measure: "start-alone", title: "one server after kill -9, 10,000,000 znodes", unit: "s", digits: 1,
			lowerIsBetter: true},
		{id: "gap", measure: "gap", title: "gap after kill -9 of the leader", unit: "s", digits: 3, lowerIsBetter: true},
		{id: "gap-million", measure: "growth", title: "gap after kill -9 of the leader, 1,000,000 znodes", unit: "s",
			digits: 3, lowerIsBetter: true},
	}},
	{"Many sessions", "sessions", []tableRow{
		{id: "sessions-open", measure: "idle-sessions", title: "sessions open", unit: ""},
		{id: "sessions-rate", measure: "sessions", title: "sessions opened", unit: perSecondUnit},
		{id: "sessions-share", measure: "sessions", title: "share of set 50x10 that is left beside them", unit: ratioUnit},
	}},
	{"Many clients at the same moment", "crowds", crowdRows()},
	{"How cost grows with the number of znodes", "growth", growthRows()},
	{"Five servers, and catching up", "others", []tableRow{
		{id: "five-set", measure: "five", title: "set 50x10, five servers to three", unit: ratioUnit},
		{id: "five-cpu", measure: "five", title: "CPU of a write, five servers to three", unit: ratioUnit, lowerIsBetter: true},
		{id: "catch-up", measure: "catch-up",
			title: "a follower catches up on 1,000,000 transactions", unit: perSecondUnit},
	}},
}

func slowRows() (list []tableRow) {
	add := func(measure, kind, condition string, ms int) {
		for _, role := range roles {
			list = append(list, tableRow{id: rowOf(kind+"-"+role, ms), measure: measure, unit: "ms", digits: 1, lowerIsBetter: true,
				title: fmt.Sprintf(condition+", at the %s", ms, role), scale: rowOf(kind, ms)})
		}
	}
	for _, ms := range slices.Backward(roundTrips) {
		if ms > 0 {
			add("distance", "apart", "%d ms apart", ms)
		}
	}
	for _, ms := range syncDelays {
		add("slow-sync", "sync", "syncs of %d ms", ms)
	}
	return list
}

func distantSyncRows() (list []tableRow) {
	for _, role := range roles {
		list = append(list, tableRow{id: "distant-sync-" + role, measure: "distant-sync", unit: "ms", digits: 1, lowerIsBetter: true,
			title: fmt.Sprintf("sync, %d ms apart, at the %s", syncRoundTrip, role), scale: "distant-sync"})
	}
	return list
}

func lockRows() (list []tableRow) {
	for _, ms := range slices.Backward(roundTrips) {
		list = append(list, tableRow{id: rowOf("lock", ms), measure: "distance", title: fmt.Sprintf("hand-overs, %d ms apart", ms),
			unit: perSecondUnit, digits: 1})
	}
	return list
}

func growthRows() (list []tableRow) {
	for _, r := range []tableRow{
		{id: "cpu", title: "CPU of a write", unit: "µs", digits: 2},
		{id: "memory", title: "memory", unit: "MB", digits: 1},
		{id: "start", title: "start after kill -9", unit: "s", digits: 3},
	} {
		r.scale, r.measure, r.lowerIsBetter = r.id, "growth", true
		for _, n := range sizes {
			sized := r
			sized.id, sized.title = rowOf(r.id, n), fmt.Sprintf("%s, %s znodes", r.title, formatNumber(float64(n), 0))
			list = append(list, sized)
		}
	}
	return list
}

// rows returns all rows of the table in order.
func rows() (list []tableRow) {
	for _, s := range sections {
		list = append(list, s.rows...)
	}
	return list
}

// better reports whether a is better than b.
func (r *tableRow) better(a, b float64) bool {
	return r.lowerIsBetter && a < b || !r.lowerIsBetter && a > b
}
