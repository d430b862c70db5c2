//go:build linux

package migration

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	swaps    = flag.Int("swaps", 2, "how many random programs a third of the rounds of TestSwaps replace, or put back, before they replace all")
	swapSeed = flag.Uint64("swap-seed", 16, "the seed of the first round of TestSwaps; the next one has the next seed, and odd ones kill servers")
	machines = flag.Bool("machines", false, "TestSwaps gives each server a network namespace, as root")
)

// TestSwaps replaces all ZooKeepers of an ensemble, one after the other, while clients in three languages write, hold locks and
// watch. No acknowledged write is lost, no session expires, and no lock is held twice.
func TestSwaps(t *testing.T) {
	t.Parallel()
	for i := range *rounds {
		s := newSwapRound(*swapSeed + uint64(i))
		t.Run(fmt.Sprintf("seed %d", s.seed), s.run)
	}
}

// swapRound is a round of TestSwaps.
type swapRound struct {
	seed    uint64
	random  *rand.Rand
	version string // of ZooKeeper
	servers int
	first   int  // the lowest number of a server
	kill    bool // programs end by kill -9, and others than the one being replaced fail, too
	swaps   int
}

func newSwapRound(seed uint64) *swapRound {
	round := &swapRound{seed: seed, random: rand.New(rand.NewPCG(seed, 0)), version: processes.NewestZooKeeper, servers: 3, kill: seed%2 == 1}
	if seed/2%2 == 1 {
		round.version = olderZooKeeper
	} else if seed/8%2 == 1 {
		round.version = previousZooKeeper
	}
	if seed/4%2 == 1 {
		round.servers = 5
	}
	if seed/16%2 == 0 {
		round.first = 1
	}
	if seed%3 == 1 {
		round.swaps = *swaps
	}
	return round
}

func (s *swapRound) run(t *testing.T) {
	c := compatibility.Configuration{Jars: jars(t, s.version), Lines: fmt.Sprintf("snapCount=%d\n", *nodes)}
	for i := range s.servers {
		c.Numbers = append(c.Numbers, i+s.first)
	}
	if *machines {
		network.Need(t)
		c.Machines = network.NewNamespaces(t, s.servers, false).Specs()
	}
	t.Logf("%d servers of ZooKeeper %s; kill -9: %v; programs to put back first: %d", s.servers, s.version, s.kill, s.swaps)
	hosts := newHosts(t, *nodes, c)
	hosts.graceful = !s.kill
	all := addresses(hosts.old)
	session := connect(t, all...)
	load := startLoad(t, all, all)
	load.pauses(t)

	s.swapSome(hosts, load)
	began := time.Now()
	for range s.servers {
		s.swap(hosts, hosts.next(s.random), load)
	}
	hosts.failures.Wait()
	processes.Eventually(t, "all servers have a vote", func() bool {
		return slices.ContainsFunc(hosts.new, func(n *compatibility.Server) bool {
			return strings.Contains(n.Word("mntr"), fmt.Sprintf("zk_synced_followers\t%d\n", s.servers-1))
		})
	})
	t.Logf("all servers were replaced in %d ms; longest pauses: %s", time.Since(began).Milliseconds(), load.pauses(t))
	load.stop(t, session)
	for _, n := range hosts.new[1:] {
		noDifference(t, "replacing all servers", hosts.new[0].Address, n.Address)
	}
}

// swapSome replaces random ZooKeepers, and puts all back.
func (s *swapRound) swapSome(p *hosts, load *load) {
	p.t.Helper()
	replaced := make(map[int]bool) // less than half, so that the ensemble survives each failure
	for range s.swaps {
		i := s.random.IntN(s.servers)
		for len(replaced) == s.servers/2 && !replaced[i] {
			i = s.random.IntN(s.servers)
		}
		if s.swap(p, i, load); replaced[i] {
			delete(replaced, i)
		} else {
			replaced[i] = true
		}
	}
	for i := range s.servers {
		if replaced[i] {
			s.swap(p, i, load)
		}
	}
}

// swap replaces the program on machine i. At the same time, any server may fail.
func (s *swapRound) swap(p *hosts, i int, load *load) {
	p.t.Helper()
	if s.kill {
		p.failSoon(s.random)
	}
	p.swap(i)
	p.t.Logf("longest pauses: %s", load.pauses(p.t))
}

// failSoon kills the program on a random machine within two seconds. It starts again at once, as a service does.
func (p *hosts) failSoon(r *rand.Rand) {
	i, delay := r.IntN(len(p.running)), time.Duration(r.IntN(2000))*time.Millisecond
	p.failures.Go(func() {
		time.Sleep(delay)
		p.locks[i].Lock()
		defer p.locks[i].Unlock()
		s := p.running[i]
		mode := processes.Status(s.Address, "Mode")
		s.Kill()
		assert.NoError(p.t, s.Launch())
		p.t.Logf("server %d failed while it ran %s (%s)", i+1, s.Name, mode)
	})
}

// next returns the index of the machine to replace next: the leader comes last.
func (p *hosts) next(r *rand.Rand) int {
	var left []int
	for _, i := range r.Perm(len(p.running)) {
		if p.running[i] == p.old[i] {
			left = append(left, i)
		}
	}
	follower := slices.IndexFunc(left, func(i int) bool { return processes.Status(p.old[i].Address, "Mode") != "leader" })
	return left[max(follower, 0)]
}
