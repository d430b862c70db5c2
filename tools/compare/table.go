package main

import (
	"fmt"
	"slices"
)

// tableRow is a figure that a measure produces for each peer.
type tableRow struct {
	id            string
	measure       string
	title         string
	unit          string
	digits        int // decimal places
	lowerIsBetter bool
	scale         string // rows with the same value share the chart's scale; empty for a scale of its own
}

const (
	perSecondUnit = "/s"
	ratioUnit     = "x"
)

// rows are all figures that a run produces. The data file has all of them, and the page those that its sections name.
var rows = slices.Concat(programRows("", ""), programRows("-cpu", ": CPU time of all servers"), []tableRow{
	{id: "set", measure: "set", title: "set 50x10", unit: perSecondUnit, scale: "set"},
	{id: "set-deep", measure: "set-deep", title: "set 50x100", unit: perSecondUnit},
	{id: "set-1k", measure: "set-1k", title: "set 50x10, 1 KiB", unit: perSecondUnit},
	{id: "set-large", measure: "set-large", title: "set 4x1, 200 KB", unit: perSecondUnit},
	{id: "set-single", measure: "set-single", title: "set 200x1", unit: perSecondUnit, scale: "set-single"},
	{id: "set-tls", measure: "set-tls", title: "set 50x10, TLS", unit: perSecondUnit, scale: "set"},
	{id: "set-single-tls", measure: "set-single-tls", title: "set 200x1, TLS", unit: perSecondUnit, scale: "set-single"},
	{id: "create", measure: "create", title: "create 200x10", unit: perSecondUnit},
	{id: "get", measure: "get", title: "get 50x10", unit: perSecondUnit, scale: "get"},
	{id: "get-single", measure: "get-single", title: "get 200x1", unit: perSecondUnit},
	{id: "get-tls", measure: "get-tls", title: "get 50x10, TLS", unit: perSecondUnit, scale: "get"},
	{id: "list", measure: "list", title: "list of 100 children 50x10", unit: perSecondUnit},
	{id: "mixed", measure: "mixed", title: "90 % get, 10 % set 50x10", unit: perSecondUnit},
	{id: "latency-p50", measure: "latency", title: "set, one at a time, p50", unit: "ms", digits: 3, lowerIsBetter: true},
	{id: "latency-p99", measure: "latency", title: "set, one at a time, p99", unit: "ms", digits: 3, lowerIsBetter: true},
	{id: "latency-tls-p50", measure: "latency-tls", title: "set, one at a time, TLS, p50", unit: "ms", digits: 3, lowerIsBetter: true},
	{id: "latency-tls-p99", measure: "latency-tls", title: "set, one at a time, TLS, p99", unit: "ms", digits: 3, lowerIsBetter: true},
	{id: "set-p99", measure: "set", title: "set 50x10, p99", unit: "ms", digits: 1, lowerIsBetter: true},
	{id: "watch", measure: "watch", title: "1,000 watchers, change to last event", unit: "ms", digits: 2, lowerIsBetter: true},
	{id: "snapshot-p50", measure: "snapshot", title: "write during a snapshot, p50", unit: "ms", digits: 1, lowerIsBetter: true},
	{id: "snapshot-p99", measure: "snapshot", title: "write during a snapshot, p99", unit: "ms", digits: 1, lowerIsBetter: true},
	{id: "snapshot-p999", measure: "snapshot", title: "write during a snapshot, p99.9", unit: "ms", digits: 1, lowerIsBetter: true},
	{id: "snapshot-seconds", measure: "snapshot", title: "length of the snapshot", unit: "s", digits: 1, lowerIsBetter: true},
	{id: "cpu-write", measure: "set", title: "CPU of a write, set 50x10", unit: "µs", digits: 2, lowerIsBetter: true},
	{id: "cpu-write-large", measure: "set-large", title: "CPU of a write, set 4x1, 200 KB", unit: "µs", lowerIsBetter: true},
	{id: "cpu-read", measure: "get", title: "CPU of a read, get 50x10", unit: "µs", digits: 2, lowerIsBetter: true},
	{id: "disk-write", measure: "set", title: "disk bytes of a 100-byte write", unit: "B", lowerIsBetter: true},
	{id: "idle", measure: "idle", title: "CPU of an idle cluster, of one core", unit: "%", digits: 2, lowerIsBetter: true},
	{id: "memory-fresh", measure: "fresh", title: "memory of a fresh server", unit: "MB", digits: 1, lowerIsBetter: true},
	{id: "memory-load", measure: "loaded", title: "memory after the load", unit: "MB", digits: 1, lowerIsBetter: true},
	{id: "memory-session", measure: "idle-sessions", title: "memory of an idle session, all servers", unit: "KB", digits: 2,
		lowerIsBetter: true},
	{id: "start-empty", measure: "start", title: "cold start to first write, empty", unit: "s", digits: 3, lowerIsBetter: true},
	{id: "start-alone", measure: "start-alone", title: "one server after kill -9, 10,000,000 znodes", unit: "s", digits: 1,
		lowerIsBetter: true},
	{id: "gap", measure: "gap", title: "gap after kill -9 of the leader", unit: "s", digits: 3, lowerIsBetter: true},
	{id: "gap-million", measure: "growth", title: "gap after kill -9 of the leader, 1,000,000 znodes", unit: "s",
		digits: 3, lowerIsBetter: true},
	{id: "sessions-open", measure: "idle-sessions", title: "sessions open", unit: ""},
	{id: "sessions-rate", measure: "sessions", title: "sessions opened", unit: perSecondUnit},
	{id: "sessions-share", measure: "sessions", title: "share of set 50x10 that is left beside many sessions", unit: ratioUnit},
	{id: "five-set", measure: "five", title: "set 50x10, five servers to three", unit: ratioUnit},
	{id: "five-cpu", measure: "five", title: "CPU of a write, five servers to three", unit: ratioUnit, lowerIsBetter: true},
	{id: "catch-up", measure: "catch-up",
		title: "a follower catches up on 1,000,000 transactions", unit: perSecondUnit},
}, slowRows(), distantSyncRows(), lockRows(), crowdRows(), growthRows())

func slowRows() (list []tableRow) {
	add := func(measure, kind, condition string, ms int) {
		for _, role := range roles {
			list = append(list, tableRow{id: rowOf(kind+"-"+role, ms), measure: measure, unit: "ms", digits: 1, lowerIsBetter: true,
				title: fmt.Sprintf(condition+", at the %s", ms, role), scale: rowOf(kind, ms)})
		}
	}
	for _, ms := range slices.Backward(roundTrips) {
		if ms > 0 {
			add("distance", "apart", "set, %d ms apart", ms)
		}
	}
	for _, ms := range syncDelays {
		add("slow-sync", "sync", "set, syncs of %d ms", ms)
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
		list = append(list, tableRow{id: rowOf("lock", ms), measure: "distance", title: fmt.Sprintf("hand-overs of a lock, %d ms apart", ms),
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

// rowNamed returns the row with an ID.
func rowNamed(id string) (tableRow, bool) {
	i := slices.IndexFunc(rows, func(r tableRow) bool { return r.id == id })
	if i < 0 {
		return tableRow{}, false
	}
	return rows[i], true
}

// better reports whether a is better than b.
func (r *tableRow) better(a, b float64) bool {
	return r.lowerIsBetter && a < b || !r.lowerIsBetter && a > b
}
