// Package clients serves the connections of a server's clients. It splits their bytes into requests, passes
// writes to the event loop, answers reads from the local state, and replies in the order of the requests.
//
// Contract.
//
//   - A connection is a worker (see package worker): Conn.Step handles the input that has arrived, and never blocks.
//     The caller supplies the bytes and the time, so the simulator runs the same code.
//   - Replies come in the order of requests. A read sees the client's own earlier writes and none of its later
//     ones.
//   - The work that a client can cause in one step, and the memory that it can use, are limited, whatever it
//     sends and however slowly it reads.
//   - A client that reads promptly and asks for little is answered well before it would hang up, whatever other clients do.
//   - A session has one connection. When a new connection takes the session over, the old one's writes are
//     finished first.
//   - While the servers elect a new leader, connections stay open; this is called a hold. Requests that were already
//     accepted get their replies as their records are applied, and no new request is accepted.
//   - When the server drains before it stops, each client gets the replies to its accepted requests. Later requests are
//     not executed.
//
// A Conn reads a request (requests.go), orders it (writes.go), answers it (replies.go, read.go), and sends the reply
// (sending.go). It pauses if the client must read first, or if this server is busy; backpressure.go lists every reason,
// and the owner of each limit. All other state belongs to the internal packages, whose types are the fields of Conn and
// Service.
//
// Costly work, such as encoding a long reply, needs a permit, which only a few connections can hold at a time
// (see package budget). A sweep is the event loop's periodic visit to all connections (sweep.go).
//
// The event loop calls Reply, WatchEvent, SessionMoved and SessionClosed with the state write-locked,
// ReadIndexReached with the state read-locked, and Flush, HoldUntilLeader and SetMode without a lock.
//
// Package serving holds the state that says which clients are served. The event loop changes it through SetMode and
// HoldUntilLeader.
//
// Locks are taken in this order: the replicated state (state.Shared), Conn.mu, the watches. Code that holds the lock of
// an internal package takes no other, unless that package says so.
package clients
