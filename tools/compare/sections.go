package main

import "slices"

// section is a table of the page, with its chart.
type section struct {
	title string
	chart string // file name of the chart, without extension
	rows  []tableRow
}

// sections have the rows that a reader decides by.
var sections = []section{
	{"Application-like workloads", "programs", programRows("", "")},
	{"Operations per second (connections x requests in flight)", "throughput",
		rowsNamed("set", "set-tls", "set-single", "set-single-tls", "set-large", "get", "get-tls", "get-single", "lock-2")},
	{"Latency", "latency", rowsNamed("latency-p50", "latency-tls-p50", "set-p99", "apart-leader-30", "apart-follower-30",
		"distant-sync-leader", "watch", "snapshot-p99")},
	{"CPU time and memory", "cost", rowsNamed("cpu-write", "cpu-read", "idle", "memory-fresh", "memory-load", "memory-1000000")},
	{"Start and failover", "time", rowsNamed("gap", "gap-million", "start-empty", "start-alone")},
	{"Many clients at the same moment", "crowds", rowsNamed("herd-value-wait", "herd-watches-wait", "herd-tls-wait", "flood")},
}

func rowsNamed(ids ...string) (list []tableRow) {
	for _, id := range ids {
		r, _ := rowNamed(id) // TestRowsAndMeasuresMatch finds an unknown ID
		list = append(list, r)
	}
	return list
}

func (r *tableRow) isOnThePage() bool {
	return slices.ContainsFunc(sections, func(s section) bool { return slices.Contains(s.rows, *r) })
}
