// Package replica is a complete server without I/O: it connects election, broadcast, the replicated state and
// session expiry. Package node runs it on real disks and sockets, the simulator on simulated ones.
//
// A caller owns one Replica and calls one method at a time: Tick with the two clocks, Message with records and
// votes from other servers, and SubmitAwaited, ReadIndex and Touch for local clients. What needs no decision of the
// replica goes straight to one of its cores: the caller reports opened and closed links and completed disk work to Core, and
// refused connections to Election. After any number of inputs the caller calls Ready and carries out the result. If
// Ready.Apply is set, it calls Apply with the tree locked against readers.
//
// The same inputs produce the same outputs: the package reads no clock, uses no global random generator,
// starts no goroutine and opens no file.
package replica
