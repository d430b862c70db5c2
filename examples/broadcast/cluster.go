package main

import (
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// tick is how long a message or a write to a disk takes.
const tick zab.Millis = 10

// cluster imitates the machines, and their clock.
type cluster struct {
	table    []zab.Member // the node table
	machines []*machine   // the machine of server n is at index n-1
	network  *network
	random   *rand.Rand
	now      zab.Millis
}

type machine struct {
	disk   disk
	server *server // nil after a crash
}

// newCluster starts empty servers. It calls the function 'observe' with the packets of each tick.
func newCluster(size int, seed uint64, observe func([]packet)) *cluster {
	c := &cluster{network: newNetwork(observe), random: rand.New(rand.NewPCG(seed, 0))}
	for id := zxid.ServerID(1); int(id) <= size; id++ {
		c.table = append(c.table, zab.Member{ID: id, Voter: true})
		c.machines = append(c.machines, &machine{})
	}
	for _, member := range c.table {
		c.start(member.ID)
	}
	return c
}

func (c *cluster) start(id zxid.ServerID) {
	m := c.machines[id-1]
	m.server = newServer(id, c.table, c.network, &m.disk, c.random)
	c.network.listen(id)
}

// crash stops a server, which loses everything that is not durable.
func (c *cluster) crash(id zxid.ServerID) {
	m := c.machines[id-1]
	m.server = nil
	m.disk.losePower()
	c.network.crash(id)
}

// run lets time pass.
func (c *cluster) run(duration zab.Millis) {
	for end := c.now + duration; c.now < end; {
		c.now += tick
		for _, m := range c.machines {
			if m.server != nil {
				m.server.step(c.now)
			}
		}
		c.network.deliver()
	}
}

// leader returns the server that accepts writes, or nil.
func (c *cluster) leader() *server {
	for _, m := range c.machines {
		if m.server != nil && m.server.zab.CanPropose() {
			return m.server
		}
	}
	return nil
}
