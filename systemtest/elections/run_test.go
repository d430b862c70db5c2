//go:build linux

package elections

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/history"
	"github.com/zabkeeper/zabkeeper/systemtest/internal/timeouts"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

type layout struct {
	name              string
	voters, observers int
	tls               bool // between servers, and for all clients
	roundTrip         time.Duration
}

// run is a cluster with witnesses on all servers. A witness is a client that reports every disruption; see witness_test.go.
type run struct {
	*testing.T
	layout
	cluster      *processes.Cluster
	net          *network.Namespaces
	programs     map[*processes.Server]string // the binary that each server runs at its next start
	certificates string
	dial         dialer
	load         *history.Load
	libraries    *witnesses
	all, active  []*witness
	currentStep  string         // the current step, for messages
	steps        map[string]int // how often each kind of step was done
}

func start(t *testing.T, libraries *witnesses, l layout, program string) *run {
	t.Helper()
	r := &run{T: t, layout: l, libraries: libraries, programs: map[*processes.Server]string{}, steps: map[string]int{},
		currentStep: "start",
		net:         network.NewNamespaces(t, l.voters+l.observers, l.roundTrip > 0)}
	r.dial = func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	if l.roundTrip > 0 {
		r.net.Shape(network.Everywhere(network.Link{Delay: l.roundTrip / 2}))
	}
	specs, settings := r.net.Specs(), timeouts.Real+"max_client_connections = 0\n"
	for i := l.voters; i < len(specs); i++ {
		specs[i].Words = "role=observer"
	}
	if l.tls {
		settings += r.encrypt(specs)
	}
	r.cluster = processes.Prepare(t, specs, settings)
	t.Cleanup(r.keepLogs)
	for _, s := range r.cluster.Servers {
		r.programs[s] = program
		r.launch(s)
	}
	r.cluster.AwaitServing(r.cluster.Servers...)
	r.await("the queue is created", func() bool {
		out, err := processes.Run("cli", r.cluster.Servers[0].Client, "create", "/queue")
		return err == nil || strings.Contains(out, "exists")
	})
	r.load = history.Start(r.cluster.Addresses(), history.Options{Clients: 10, Pace: 100 * time.Millisecond, Seed: 1, Dial: r.dial})
	t.Cleanup(func() {
		r.load.Stop()
		for _, s := range r.cluster.Servers {
			r.allowDisruption(s, true)
		}
		r.stopWitnesses(r.all)
	})
	t.Cleanup(r.logWitnesses)
	r.replaceWitnesses()
	return r
}

// encrypt creates certificates, and returns the settings that use them.
func (r *run) encrypt(specs []processes.Spec) string {
	r.certificates = r.TempDir()
	command := []string{processes.Binary, "cert", "--dir", r.certificates}
	for _, s := range specs {
		command = append(command, "--host", s.Host)
	}
	processes.Must(r, command...)
	ca := filepath.Join(r.certificates, "ca.pem")
	text, err := os.ReadFile(ca)
	require.NoError(r, err)
	d := &tls.Dialer{Config: &tls.Config{RootCAs: x509.NewCertPool()}}
	d.Config.RootCAs.AppendCertsFromPEM(text)
	r.dial = func(ctx context.Context, address string) (net.Conn, error) { return d.DialContext(ctx, "tcp", address) }
	files := fmt.Sprintf("certificate = %q\ntrusted = %q\n", filepath.Join(r.certificates, "server-1.pem"), ca)
	return "[tls]\nunified = true\nclients = \"want\"\n" + files + "[server_tls]\nenabled = true\n" + files
}

func (r *run) launch(s *processes.Server) {
	r.cluster.Program = r.programs[s]
	r.cluster.Start(s)
}

// change makes the ith change of leader.
func (r *run) change(i int) {
	c := changes[i%len(changes)]
	r.step(c.name, r.cluster.AwaitLeader(), c.run)
}

// step does something to a server, and waits until there are working witnesses on all servers again.
func (r *run) step(name string, s *processes.Server, do func(*run, *processes.Server)) {
	r.steps[name]++
	r.currentStep = fmt.Sprintf("%s %d, of server %d at %s", name, r.steps[name], s.ID, time.Now().Format("15:04:05.000"))
	if name == "upgrade" || slices.ContainsFunc(r.cluster.Servers, func(s *processes.Server) bool { return r.programs[s] != processes.Binary }) {
		for _, s := range r.cluster.Servers {
			r.allowDisruption(s, true)
		}
	}
	do(r, s)
	r.cluster.AwaitServing(r.cluster.Servers...)
	r.replaceWitnesses()
}

// allowDisruption lets the witnesses of a server report errors from now on. With inDoubt, the outcome of their last write may
// also be unknown.
func (r *run) allowDisruption(s *processes.Server, inDoubt bool) {
	r.libraries.mu.Lock()
	defer r.libraries.mu.Unlock()
	for _, w := range r.all {
		if w.server == s && (!w.ended || slices.Contains(r.active, w)) {
			w.excused, w.inDoubt = true, w.inDoubt || inDoubt
		}
	}
}

// await is processes.Eventually that fails as soon as a witness has seen what it should not.
func (r *run) await(what string, holds func() bool) {
	r.Helper()
	processes.Eventually(r, r.currentStep+": "+what, func() bool {
		r.libraries.mu.Lock()
		failures := r.libraries.failures
		r.libraries.failures = nil
		r.libraries.mu.Unlock()
		if len(failures) > 0 {
			r.Fatalf("%s:\n%s", r.currentStep, strings.Join(failures, "\n"))
		}
		return holds()
	})
}

// awaitOthers waits until another server leads, and the witnesses on the others work.
func (r *run) awaitOthers(without *processes.Server) {
	r.Helper()
	r.await("another server leads", func() bool {
		return slices.ContainsFunc(r.cluster.Servers, func(s *processes.Server) bool { return s != without && s.Mode() == "leader" })
	})
	r.awaitRounds()
}

// awaitRounds waits until each witness that is not excused has worked a whole round.
func (r *run) awaitRounds() {
	r.Helper()
	goals := map[*witness]int{}
	r.await("all witnesses work", func() bool {
		r.libraries.mu.Lock()
		defer r.libraries.mu.Unlock()
		done := true
		for _, w := range r.active {
			if goals[w] == 0 {
				goals[w] = w.counted + 2
			}
			done = done && (w.excused || w.counted >= goals[w])
		}
		return done
	})
}

// replaceWitnesses stops those that were excused, and starts new ones on their servers.
func (r *run) replaceWitnesses() {
	r.Helper()
	r.active = slices.DeleteFunc(r.active, func(w *witness) bool {
		if w.excused {
			w.stop()
		}
		return w.excused
	})
	for _, s := range r.cluster.Servers {
		if !slices.ContainsFunc(r.active, func(w *witness) bool { return w.server == s }) {
			started := r.libraries.start(s, r.certificates, r.dial)
			r.all, r.active = append(r.all, started...), append(r.active, started...)
		}
	}
	r.awaitRounds()
}

func (r *run) stopWitnesses(stopped []*witness) {
	for _, w := range stopped {
		w.stop()
	}
}

// finish stops all clients, and compares what they saw with what the servers have.
func (r *run) finish() {
	r.currentStep = "end"
	r.stopWitnesses(r.active)
	recorded := r.load.Stop()
	r.await("all witnesses end", func() bool {
		r.libraries.mu.Lock()
		defer r.libraries.mu.Unlock()
		return !slices.ContainsFunc(r.all, func(w *witness) bool { return !w.ended })
	})
	r.checkWrites()
	assert.NoError(r, recorded.Check(r.cluster.Addresses()))
	r.cluster.SameHistories()
	assert.NoError(r, recorded.CheckAgainst(r.cluster.JSONHistory(r.cluster.Servers[0])))
	r.Logf("%v; history: %+v", r.steps, recorded.Traffic())
}

// checkWrites checks that every acknowledged write was carried out once, and no other unless its outcome was in doubt.
func (r *run) checkWrites() {
	c := processes.Connect(r, client.Options{Servers: r.cluster.Addresses()}).Linearizable()
	names, _, err := c.Children(r.Context(), "/queue")
	require.NoError(r, err)
	stored, perWitness := map[string]int{}, map[string]int{}
	for _, name := range names {
		owner, _, _ := strings.Cut(name, "-")
		stored[name[:strings.LastIndexByte(name, '-')]]++
		perWitness[owner]++
	}
	writes, noticed := 0, 0
	for _, w := range r.all {
		for n := 1; n <= w.created; n++ {
			if times := stored[fmt.Sprintf("%s-%d", w.name, n)]; times != 1 {
				r.Errorf("create %d of %s was carried out %d times", n, w.name, times)
			}
		}
		_, stat, err := c.Get(r.Context(), "/"+w.name)
		require.NoError(r, err)
		if more := perWitness[w.name] - w.created + int(stat.Version) - w.counted; more != 0 && (more != 1 || !w.inDoubt) {
			r.Errorf("%s on server %d got answers to %d creates and %d sets, but %d and %d were carried out; it noticed %q",
				w.name, w.server.ID, w.created, w.counted, perWitness[w.name], stat.Version, w.noticed)
		}
		writes, noticed = writes+w.created+w.counted, noticed+min(len(w.noticed), 1)
	}
	r.Logf("%d witnesses got answers to %d writes; %d noticed a fault when they were allowed to", len(r.all), writes, noticed)
}

// logWitnesses shows after a failure which witness has not made progress.
func (r *run) logWitnesses() {
	if !r.Failed() {
		return
	}
	r.libraries.mu.Lock()
	defer r.libraries.mu.Unlock()
	for _, w := range r.active {
		r.Logf("%s on server %d has worked %d rounds; excused: %t, ended: %t", w.name, w.server.ID, w.counted, w.excused, w.ended)
	}
}

func (r *run) keepLogs() {
	if *keepFlag == "" || !r.Failed() {
		return
	}
	for _, s := range r.cluster.Servers {
		assert.NoError(r, os.WriteFile(filepath.Join(*keepFlag, fmt.Sprintf("%s.%d.log", r.name, s.ID)), []byte(s.ReadLog()), 0o644))
	}
}
