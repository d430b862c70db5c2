//go:build linux

// Package elections checks that a client notices only what happens to its own server. It replaces the leader of real clusters again and
// again, while kazoo, Curator and go-zookeeper work on every server without retries. Other clients record a history, which must be
// linearizable. The tests need root, for a network namespace for each server.
//
//	go test ./systemtest/elections -run .                            each kind of change once, on three servers
//	go test ./systemtest/elections -run . -timeout 1h -changes 200   shared among five clusters
//	go test ./systemtest/elections -v -run Upgrade -changes 30 -old "$(systemtest/upgrades/build_release.sh 0.18.0)"
package elections

import (
	"flag"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/releases"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	changesFlag = flag.Int("changes", 0, "replace this many leaders, shared among all clusters (default: 5, in the first one)")
	oldFlag     = flag.String("old", "", "upgrade from this program (default: that of the last release)")
	keepFlag    = flag.String("keep", "", "after a failure, copy the servers' logs to this directory")
)

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

var layouts = []layout{
	{name: "three servers", voters: 3},
	{name: "five servers", voters: 5},
	{name: "TLS", voters: 3, tls: true},
	{name: "an observer", voters: 3, observers: 1},
	{name: "80 ms apart", voters: 3, roundTrip: 80 * time.Millisecond},
}

// changes are the ways in which a server stops leading. Each one returns when the cluster is complete again.
var changes = []struct {
	name string
	run  func(r *run, leader *processes.Server)
}{
	{"kill", (*run).kill},
	{"isolation", (*run).isolate},
	{"freeze", (*run).freeze},
	{"SIGTERM", (*run).terminate},
	{"hand-over", (*run).handOver},
}

func TestChangesOfLeader(t *testing.T) {
	t.Parallel()
	network.Need(t)
	libraries, each := startLibraries(t), len(changes)
	if *changesFlag > 0 {
		each = (*changesFlag + len(layouts) - 1) / len(layouts)
	}
	for n, l := range layouts {
		t.Run(l.name, func(t *testing.T) {
			if n > 0 && *changesFlag == 0 {
				t.Skip("too slow for CI: go test ./systemtest/elections -run ChangesOfLeader -changes 25")
			}
			r := start(t, libraries, l, processes.Binary)
			for i := range each {
				r.change(i)
			}
			r.finish()
		})
	}
}

// TestUpgrade replaces one program after the other, with kills and every other kind of change in between. As long as an old server runs,
// any client may lose its connection, but no write may be lost or carried out twice.
func TestUpgrade(t *testing.T) {
	t.Parallel()
	network.Need(t)
	old := *oldFlag
	if old == "" {
		old = releases.Program(t, releases.Last(t))
	}
	r := start(t, startLibraries(t), layouts[0], old)
	each := max(*changesFlag/len(r.cluster.Servers), 2)
	for n, s := range r.cluster.Servers {
		r.programs[s] = processes.Binary
		r.step("upgrade", s, (*run).terminate)
		for i := range each {
			r.change(n*each + i + 1)
			if i%2 == 0 {
				r.change(0)
			}
		}
	}
	r.finish()
}

func (r *run) kill(s *processes.Server) {
	r.allowDisruption(s, true)
	s.Kill()
	r.awaitOthers(s)
	r.launch(s)
}

func (r *run) isolate(s *processes.Server) {
	r.allowDisruption(s, true)
	r.net.Set(network.Around(s.ID, len(r.cluster.Servers))...)
	r.awaitOthers(s)
	r.net.Set()
}

func (r *run) freeze(s *processes.Server) {
	r.allowDisruption(s, true)
	s.Signal(syscall.SIGSTOP)
	r.awaitOthers(s)
	s.Signal(syscall.SIGCONT)
}

// terminate stops a server with SIGTERM. Its own clients know every outcome: a request that gets no answer is not carried out.
func (r *run) terminate(s *processes.Server) {
	r.allowDisruption(s, false)
	before := len(s.ReadLog())
	s.End(time.Minute)
	if log := s.ReadLog()[before:]; strings.Contains(log, outOfTime) && !strings.Contains(log, "closed early") {
		r.Logf("%s: the drain ran out of time; is the machine overloaded?", r.currentStep)
		r.allowDisruption(s, true)
	}
	r.awaitOthers(s)
	r.launch(s)
}

func (r *run) handOver(s *processes.Server) {
	epoch := s.Zxid() >> 32
	successor := r.cluster.Servers[s.ID%r.voters]
	command := append(r.net.Enter(s.ID), processes.Binary, "cli", s.Client, "elect-leader", "--to", strconv.Itoa(successor.ID))
	r.await("the leader hands over", func() bool {
		_, err := processes.Command("", command...) // it refuses while the successor is not in sync
		return err == nil || s.Zxid()>>32 > epoch
	})
	r.await("a new epoch begins", func() bool { return s.Zxid()>>32 > epoch })
}
