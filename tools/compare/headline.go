package main

import (
	"fmt"
	"strings"
)

// headlineRows are the rows with which the page of benchmarks begins, and which the README shows. Their titles need no
// knowledge of 'zabkeeper bench'.
var headlineRows = []struct{ id, title string }{
	{"set", "writes, 500 in flight"},
	{"set-single", "writes, 200 waiting clients"},
	{"kafka", "a Kafka-like workload"},
	{"gap", "pause after the leader is killed"},
	{"memory-load", "a server's memory after the load"},
	{"idle", "idle CPU time, of one core"},
}

// headline returns a table with the medians of the headlineRows.
func headline(results *report) string {
	var b strings.Builder
	m := &results.Machine
	fmt.Fprintf(&b, "| Three servers on %d shared cores; median of %d rounds, with loads of %g s | zabkeeper %s | ZooKeeper %s |\n|---|---|---|\n",
		m.Cores, results.Rounds, results.Seconds, m.Version, m.Versions[zooKeeper])
	for _, h := range headlineRows {
		s, found := results.row(h.id)
		if !found || s.Ratio == 0 {
			continue
		}
		r, _ := rowNamed(h.id) // the report has no other rows
		fmt.Fprintf(&b, "| %s | %s | %s |\n", h.title, r.format(s.Medians[zabkeeper]), r.format(s.Medians[zooKeeper]))
	}
	return b.String()
}
