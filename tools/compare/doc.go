// Program compare measures zabkeeper, ZooKeeper and floor in one run on one machine, with three
// servers of each on loopback. It writes:
//
//	benchmarks/latest.json   every run, the medians, and the machine
//	benchmarks/*.svg         the medians as bar charts
//	benchmarks.md            the tables of sections.go, between two markers; the rest of the page is kept
//
// A peer is one of the three systems. A measure is an experiment that produces values for one or more rows of the
// table. A measure with a setup runs in rounds on ensembles that stay up: plain, idle, distant, with slow disks, large
// values or TLS, or for crowds (thousands of clients that act at the same moment). The peers take turns, so that
// disturbances affect all of them. A measure without a setup starts its own ensembles, for one peer after the other. If
// a measure fails on a peer, the failure is recorded and the comparison continues. Each comparison replaces all earlier
// results, so a partial one needs --out.
//
// zabkeeper and ZooKeeper read the same zoo.cfg, and both sync a write on a majority before they acknowledge it.
// ZooKeeper's warm-up is ten times as long as zabkeeper's, and floor gets none. The warm-up uses TLS or large values if
// the measures do.
//
// The imitations of programs are in the folder programs, and use ZooKeeper's Java client. --only programs selects all of them.
// Distance and slow disks come from the packages below systemtest/faults; distance needs root.
// Servers with slow disks sync in the foreground, because only system calls can be delayed.
//
// The page also names every row in which zabkeeper is behind ZooKeeper. The reasons are in
// benchmarks/notes.toml. After a change of that file, run compare --page.
package main
