// Package balancer is a TCP load balancer for client connections in front of a cluster.
//
// It starts to serve once the expected number of servers is up. It sends a new client
// to the healthy server with the fewest connections through this balancer, and an operator's command to any of them. A client that
// reconnects goes to the server that its session was on, if that server is healthy and
// not drained. After the handshake the balancer only copies bytes.
//
// The choice of a server is in choose_server.go. It picks the candidates, and leaves their order to two pure packages:
// balancer/internal/routes for a new connection, and internal/sidecar/steering for one that a sidecar moves.
//
// A server is healthy if it says so, by answering the four-letter word 'srvr' with its role. If that word is not
// allowed, the server must answer the word 'isro' with "rw". A successful TCP connect proves nothing, because a server
// without a leader accepts connections too. If a server's reply to the word 'self' or 'conf' has a different number
// than the node table has for it, the balancer refuses that server: it is not the one that the table means. If the server
// reports no number, the balancer trusts the table.
//
// All clients are in one cluster. If a server turns out to belong to another cluster, the balancer closes that server's
// connections. If the balancer itself switches to another cluster, it closes all connections. ZooKeeper servers report no
// cluster ID, so the balancer trusts them.
//
// A server that is not healthy gets no new clients, but keeps its connections. The balancer closes a connection only if a
// request on that connection stays unanswered (package steering). The client then resumes its session on another
// server. Draining a server is gentle: it gets no new clients, and the balancer closes each connection while it is idle.
//
// With Options.KeepConnections, the balancer acts as a sidecar. Each connection then has a conntrack.Ledger, which
// decides whether the connection can resume on another server. The balancer closes only the connection to the server, and
// the client notices nothing.
//
// Servers recognize operators by their address, but all clients behind a balancer have the balancer's address. So the
// balancer refuses operators' commands, and marks its connections for all servers that are not known to be ZooKeepers.
// The only operators' command that it does not refuse is 'top'. That command is forwarded over a marked connection, on
// which the server accepts it only from the super user.
//
// Goroutines: one accepts, two relay each connection, one probes each server, one runs surveys (probes of all servers
// at once); Balancer.mu guards everything they share. Options.ClientsMax limits the connections, and package routes has
// its own limit on the sessions that it remembers.
package balancer
