// Package replica is a complete server without I/O: it connects election, broadcast, the replicated state and
// session expiry. Package node runs it on real disks and sockets, the simulator on simulated ones.
//
// A caller owns one Replica and calls one method at a time: Tick with the two clocks, HandleMessage and ElectionMessage with
// the messages of other servers, and SubmitWithRetry, ReadIndex and TouchSessions for local clients. Inputs on which the replica
// has nothing to decide go straight to one of its two state machines: the caller reports opened and closed links and
// completed disk work to Core (the broadcast), and refused connections to Election. After any number of inputs the
// caller calls Ready and does the work that it returns. If Ready.Apply is set, the caller calls Apply with the tree
// locked against readers.
//
// The same inputs produce the same outputs: the package reads no clock, uses no global random generator,
// starts no goroutine and opens no file.
package replica
