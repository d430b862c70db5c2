// Package steering decides which server a balancer moves a connection to, and when it leaves one
// (design note "A balancer judges servers by their replies"). It uses neither a clock nor sockets,
// so the simulator runs it.
//
// Contract.
//
//   - Balancers do not know of each other. They spread because each breaks ties at random.
//   - A failed probe alone ends no connection: it only shows that no new one can be opened. The evidence is the connection's own
//     unanswered request, for which its session timeout is the measure, or a missing heartbeat.
//   - A sidecar leaves a connection that cannot move no earlier than its client would.
package steering

import (
	"cmp"
	"math/rand/v2"
)

// Candidate is a server that may take a connection.
type Candidate struct {
	Lost        bool // the connection comes from there
	Doubtful    bool // it has missed a probe, or had no leader
	Home        bool // the connection began there
	Connections int  // through this balancer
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
