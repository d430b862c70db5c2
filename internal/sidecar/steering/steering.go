// Package steering decides which server a balancer moves a connection to, and when it leaves one
// (design note "A balancer judges servers by their replies"). It uses neither a clock nor sockets,
// so the simulator runs it.
//
// Contract.
//
//   - Balancers do not know of each other. Their connections spread evenly because each balancer breaks ties at random.
//   - A failed probe alone ends no connection, because it shows only that no new connection can be opened. The
//     connection itself must show a problem too: a missing heartbeat, or a request that has waited too long in relation
//     to its session timeout.
//   - If a connection cannot move, a sidecar gives up on its server no earlier than the client itself would.
package steering

import (
	"cmp"
	"math/rand/v2"
)

// Candidate is a server that may take a connection.
type Candidate struct {
	Lost        bool // the connection has just lost this server
	Doubtful    bool // it has missed a probe, or had no leader
	Home        bool // the connection began there
	Connections int  // how many connections it has through this balancer
}

func (c Candidate) rank() int {
	switch {
	case c.Lost:
		return 3
	case c.Doubtful:
		return 2
	case !c.Home:
		return 1
	}
	return 0
}

func (c Candidate) betterThan(other Candidate) bool {
	return cmp.Or(c.rank()-other.rank(), c.Connections-other.Connections) < 0
}

// Choose returns the index of the server to try next; -1 if there is none.
func Choose(candidates []Candidate, random *rand.Rand) int {
	best := -1
	for _, i := range random.Perm(len(candidates)) {
		if best < 0 || candidates[i].betterThan(candidates[best]) {
			best = i
		}
	}
	return best
}
