// Package sim is a deterministic simulator. It runs a whole cluster from one seed: the
// production code for replication, log, snapshots and recovery, on simulated disks,
// networks and clocks. Only goroutines, sockets and the operating system are replaced.
//
// A seed and a mode determine everything: two runs of them have the same trace hash.
// Time jumps from event to event. The faults of a run are planned before it begins, so
// a failing run can be shrunk by leaving out parts of the plan.
//
// After every step of a server's event loop, the checker compares the server with
// everything that the cluster has done so far. A failure names the rule of
// docs/internals/rules.md that was broken. At the end the faults stop, and the cluster must
// elect a leader, catch up, answer every client, and get through a drain and one final test with a single fault. In mode Lasting it must do so while distance,
// narrow links and slow or hung disks remain. Last of all, the leader of the idle servers steps down, is killed or stops, and the highest
// number must lead next.
//
// Simulated clients send real bytes over their connections. They pipeline requests, read slowly, lose connections, and
// take their sessions to other servers. They use ephemeral and sequential znodes, watches, multis and locks. Some
// listen with persistent watches across reconnects, and the checker compares all events that they get with the events
// of a watcher that is never disconnected. Some are behind a sidecar, whose connections break at any byte. Some have
// several logins, are subject to ACLs, access rules and quotas, and create containers and znodes with a time to live.
// In some runs, each server has settings of its own. Some clusters begin as a copy of a ZooKeeper ensemble, and then
// take over.
//
// The faults are these:
//
//   - Processes: power cuts, even during a write or a start, and aimed at promises, truncations and changes of members; kills
//     while writes are still in the page cache; pauses; one worker that stalls while the others run, even the event loop; clocks
//     that jump, or run up to 5 % fast or slow.
//   - Networks: partitions of seven shapes, in one or both directions, for one port or both; connections that break, break
//     without one end noticing, hang, or lose records; flapping links; links on which only pings get through; lost, delayed and
//     duplicated election messages.
//   - Disks: slow, frozen and full disks; power cuts and rotten snapshots while a full disk costs kept files; failed syncs; too few
//     file descriptors; flipped bits; lost and swapped data directories; files that are deleted, emptied or cut short under a
//     running server.
//   - Members: servers that are added, removed, promoted and demoted; empty servers of another cluster with an overlapping node
//     table; a voter that is replaced while it runs, so that its address leads to
//     two machines in turns; copies of one disk or of all, started as a staging cluster, also as pods or with 0.0.0.0 in their
//     rows; a clone beside its original.
//   - Leaders: leadership transfers, drains, orderly stops and requested elections; epoch counters that are used up after 300 writes;
//     breaks aimed at barriers; a leader that renews its epoch while another one leads.
//   - Long faults: blocked ports, a dead network, a partition or hanging disks for one to three minutes. All servers must have
//     a leader 8 s after the repair.
package sim
