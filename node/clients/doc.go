// Package clients serves the connections of a server's clients. It splits their bytes into requests, passes
// writes to the event loop, answers reads from the local state, and replies in the order of the requests.
//
// Contract.
//
//   - A connection is a worker: Conn.Step handles the input. Bytes and time come from outside, so the simulator
//     runs the same code.
//   - Replies come in the order of requests. A read sees the client's own earlier writes and none of its later
//     ones.
//   - The work that a client can cause in one step, and the memory that it can use, are limited, whatever it
//     sends and however slowly it reads.
//   - A client that reads promptly and asks for little is answered well before it would hang up, whatever other clients do.
//   - A session has one connection. When a new connection takes the session over, the old one's writes are
//     finished first.
//   - During a hold, connections stay open without a leader. They get the answers to accepted requests as the log brings
//     them, and no other request is accepted.
//   - When the server drains, each client gets the answers to its accepted requests, and later ones are not carried out.
//
// A Conn reads a request (requests.go), orders it (writes.go), answers it (answers.go, read.go), and sends the reply (sending.go). It
// pauses if the client must read first, or if this server is busy; backpressure.go lists every reason, and the owner of each limit.
// All other state belongs to the internal packages, whose types are the fields of Conn and Service.
//
// The event loop calls Reply, WatchEvent, SessionMoved and SessionClosed with the state write-locked,
// ReadIndexReached with the state read-locked, and Flush, Hold and SetMode without a lock.
//
// Which clients are served is the state in package serving. SetMode and Hold change it, on the event loop's decision.
//
// Locks are taken in this order: the state, Conn.mu, the watches. Code that holds the lock of an internal package takes no
// other, unless that package says so.
package clients
