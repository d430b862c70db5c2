// Package network connects the servers of a cluster under test, and injects network faults.
//
// Proxies need no privileges. Every row of the node table points at proxies in this process, and the servers listen
// behind them. A proxy learns from the first frame of a connection which server opened it.
//
// Namespaces need root. Each server has its own network namespace with nftables, and a bridge joins them. For delay,
// jitter and bandwidth, a switch in this process replaces the bridge and holds frames back: many kernels lack netem. Unlike a delay
// in a proxy, this also affects TCP's retransmissions and windows.
//
// All names contain the number of the process that created them. The end of a test removes its network, and the next
// run removes what an aborted run left.
package network

import "github.com/zabkeeper/zabkeeper/systemtest/processes"

// Port selects the ports of a server that a cut affects.
type Port int

// The ports for other servers.
const (
	BothPorts Port = iota
	ServerPort
	LeaderPort
)

// Clients stands for all clients in place of a server's number.
const Clients = 0

// Cut blocks everything that server From sends to server To, on connections to the ports that Port selects.
type Cut struct {
	From, To int
	Port     Port
}

// Network connects servers.
type Network interface {
	// Specs says how the servers must run, in the order of their numbers.
	Specs() []processes.Spec
	// Set replaces all cuts. Without arguments it heals the network.
	Set(cuts ...Cut)
}

// Between cuts two servers from each other.
func Between(a, b int) []Cut { return []Cut{{From: a, To: b}, {From: b, To: a}} }

// Around cuts a server from all others in a cluster of n.
func Around(id, n int) []Cut {
	var cuts []Cut
	for other := 1; other <= n; other++ {
		if other != id {
			cuts = append(cuts, Between(id, other)...)
		}
	}
	return cuts
}

// Except cuts every pair of n servers, except the pairs for which the function 'linked' returns true.
func Except(n int, linked func(a, b int) bool) []Cut {
	var cuts []Cut
	for a := 1; a <= n; a++ {
		for b := a + 1; b <= n; b++ {
			if !linked(a, b) {
				cuts = append(cuts, Between(a, b)...)
			}
		}
	}
	return cuts
}
