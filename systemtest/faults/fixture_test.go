//go:build linux

package faults

import (
	"context"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/history"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// followTimeout is the default time after which a follower gives up a silent leader.
const followTimeout = 600 * time.Millisecond

// fixture is a cluster with a network, disks and load, in which a scenario injects faults.
type fixture struct {
	*testing.T
	scenario     *scenario
	program      string // the scenario's own build, if it has one
	cluster      *processes.Cluster
	net          network.Network     // nil on plain loopback
	namespaces   *network.Namespaces // net, if it is one
	disks        []*disks.Image      // by server; empty if the servers use plain directories
	random       *rand.Rand
	thinBackings []string // the file systems below thin disks, by server
	hosts        string   // the servers' /etc/hosts, if they have their own
	deadline     time.Time
	faults       int // injected so far

	spares       []processes.Spec // machines on which servers can join
	encryption   encryption       // empty outside of scenarios
	certificates string           // the directory that 'zabkeeper cert' wrote; empty without TLS

	seed       uint64
	dial       func(context.Context, string) (net.Conn, error) // for the load; nil for plain TCP
	load       *history.Load                                   // nil while none runs
	loads      uint64                                          // started so far
	traffic    history.Traffic                                 // of all loads that have stopped
	afterCheck func()                                          // a further check while no load runs; nil for none
}

// timeIsUp reports whether the scenario must end.
func (f *fixture) timeIsUp() bool { return !time.Now().Before(f.deadline) }

// pause waits for a random time: how long a fault lasts, or how much time the servers have to recover.
func (f *fixture) pause(least, most time.Duration) {
	<-time.After(least + time.Duration(f.random.Int64N(int64(most-least)+1)))
}

// follower returns a random voter that does not lead.
func (f *fixture) follower() *processes.Server {
	f.Helper()
	leader := f.cluster.AwaitLeader()
	for {
		if p := f.cluster.Servers[f.random.IntN(f.scenario.voters)]; p != leader {
			return p
		}
	}
}

func (f *fixture) anyServer() *processes.Server {
	return f.cluster.Servers[f.random.IntN(len(f.cluster.Servers))]
}

// epoch is the epoch of the last transaction that any server has applied.
func (f *fixture) epoch() int { return int(f.cluster.LastZxid() >> 32) }

// wantSameLeader injects a fault that does not affect the leader. The leader and its epoch must stay.
func (f *fixture) wantSameLeader(what string, fault func()) {
	f.Helper()
	leader, before := f.cluster.AwaitLeader(), f.epoch()
	report := f.electionReporter()
	fault()
	if after := f.epoch(); after != before || f.cluster.Leader() != leader {
		now := "no server"
		if p := f.cluster.Leader(); p != nil {
			now = "server " + strconv.Itoa(p.ID)
		}
		report("%s: server %d led in epoch %d; now %s leads, and the epoch is %d", what, leader.ID, before, now, after)
	}
}

// electionReporter returns a function that reports an unnecessary election as an error. If a server has logged since
// that it was not running for a while, the machine is overloaded, and the function only logs the election.
func (f *fixture) electionReporter() (report func(format string, args ...any)) {
	lengths := map[*processes.Server]int{}
	for _, p := range f.cluster.Servers {
		lengths[p] = len(p.ReadLog())
	}
	return func(format string, args ...any) {
		f.Helper()
		for p, n := range lengths {
			if strings.Contains(p.ReadLog()[n:], "this server was paused") {
				f.Logf("on an overloaded machine, where server %d was not running for a while: "+format,
					append([]any{p.ID}, args...)...)
				return
			}
		}
		f.Errorf(format, args...)
	}
}

// restart kills a server, and starts it again after a random time.
func (f *fixture) restart(p *processes.Server, downtimeMax time.Duration) {
	f.Helper()
	p.Kill()
	f.faults++
	f.pause(0, downtimeMax)
	f.cluster.Start(p)
}

// heal ends all faults, and waits until all servers serve.
func (f *fixture) heal() {
	f.Helper()
	if f.namespaces != nil {
		f.namespaces.Lose(0)
	}
	if f.net != nil {
		f.net.Set()
	}
	for _, p := range f.cluster.Servers {
		p.Signal(syscall.SIGCONT)
	}
	f.cluster.StartAll()
	f.cluster.AwaitLeader()
}

// cut cuts connections for a random time.
func (f *fixture) cut(least, most time.Duration, cuts ...network.Cut) {
	f.Helper()
	f.net.Set(cuts...)
	f.faults++
	f.pause(least, most)
	f.net.Set()
}

// saveLogs copies the logs and histories of all servers out of the test's directory, if the test has failed or -keep is
// set.
func (f *fixture) saveLogs(seed uint64) {
	dir := *keepFlag
	if dir == "" && !f.Failed() {
		return
	}
	if dir == "" {
		dir = filepath.Join(os.TempDir(), "zabkeeper-failed")
	}
	dir = filepath.Join(dir, fmt.Sprintf("scenario-%02d-seed-%d", f.scenario.number, seed))
	if err := os.MkdirAll(dir, 0o755); err != nil {
		f.Error(err)
		return
	}
	for _, p := range f.cluster.Servers {
		history, _ := processes.Run("history", "--output=json", "--values", "--replay=false", p.Data)
		for name, text := range map[string]string{"log": p.ReadLog(), "history": history} {
			file := filepath.Join(dir, fmt.Sprintf("server-%d.%s", p.ID, name))
			assert.NoError(f, os.WriteFile(file, []byte(text), 0o644))
		}
	}
	f.Logf("logs and histories: %s", dir)
}
