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
// narrow links and slow or hung disks remain.
package sim
