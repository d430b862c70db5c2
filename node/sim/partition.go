package sim

import (
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// shape is the shape of a partition.
type shape int

const (
	oneAlone  shape = iota
	twoHalves       // two random groups
	hub             // all servers reach only one central server
	chain           // each server reaches only its neighbors
	ring            // a closed chain
	bridge          // two groups and one server that reaches both
	oneWayOne       // a single direction between two servers
)

const shapes = int(oneWayOne) + 1

// partition partitions the network in a random shape, on one port or both.
func (n *network) partition(r *rand.Rand) {
	n.heal()
	which := []port{electionPort, leaderPort}
	switch r.IntN(4) {
	case 0:
		which = which[:1]
	case 1:
		which = which[1:]
	default: // both
	}
	count := zxid.ServerID(len(n.w.servers))
	cutter := partitionRule{
		shape:  shape(r.IntN(shapes)),
		oneWay: r.IntN(3) == 0,
		count:  count,
		lone:   1 + zxid.ServerID(r.IntN(int(count))),
		other:  1 + zxid.ServerID(r.IntN(int(count))),
	}
	for range count + 1 {
		cutter.group = append(cutter.group, r.IntN(2) == 0)
	}
	for a := zxid.ServerID(1); a <= count; a++ {
		for b := zxid.ServerID(1); b <= count; b++ {
			if a == b || !cutter.dropsBetween(a, b) {
				continue
			}
			for _, p := range which {
				n.cut[p][direction{a, b}] = true
			}
		}
	}
}

type partitionRule struct {
	shape       shape
	oneWay      bool
	count       zxid.ServerID
	lone, other zxid.ServerID
	group       []bool
}

// dropsBetween reports whether messages from a to b are lost.
func (c *partitionRule) dropsBetween(a, b zxid.ServerID) bool {
	apart := c.group[a] && !c.group[b] || !c.oneWay && c.group[b] && !c.group[a]
	switch c.shape {
	case oneAlone:
		return a == c.lone || b == c.lone && !c.oneWay
	case twoHalves:
		return apart
	case hub:
		return a != c.lone && b != c.lone
	case chain:
		return a != b+1 && b != a+1
	case ring:
		return a%c.count+1 != b && b%c.count+1 != a
	case bridge:
		return apart && a != c.lone && b != c.lone
	case oneWayOne:
		return a == c.lone && b == c.other
	}
	return false
}
