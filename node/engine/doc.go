// Package engine is a server's event loop and its disk work. It executes what the replica (package replica) asks for,
// and makes the remaining decisions: when to take a snapshot, when to mark the log as durable, what to do when the disk
// is full, which servers to connect to, and which clients to serve.
//
// Contract. The engine runs in steps (package worker) and uses no socket, clock or goroutine, so the process
// and the simulator run the same code. Input comes from any goroutine through Post, Submit, ReadIndex and the
// methods of peer.Handler.
//
// A step handles time first, because a leader whose authority has expired must step down before it handles anything
// else. Then it handles the waiting input, and then acts on the results. Appends to the log that wait at the same time
// share one sync.
package engine
