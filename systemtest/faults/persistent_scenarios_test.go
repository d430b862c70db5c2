//go:build linux

package faults

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/disks"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// persistentScenarios demand progress while a condition lasts, and not only after it has ended. Their load is light, because
// clients wait for round trips.
func persistentScenarios() []scenario {
	all := []scenario{
		{number: 25, name: "200 ms apart, kill the leader", run: killFarLeader},
		{number: 26, name: "1 MB values at 150 ms and 10 Mbit per second", run: largeValuesOnNarrowLinks},
		{number: 27, name: "a disk hangs", run: hangingDisk},
		{number: 28, name: "5 % of packets lost, with jitter", run: persistentLoss},
		{number: 29, name: "a silent name server, kill the leader", run: killWithoutNames, change: useNames},
	}
	for i := range all {
		all[i].voters, all[i].link, all[i].light = 3, delayable, true
	}
	return all
}

// shape sets all links until the returned function is called.
func (f *fixture) shape(l network.Link) (undo func()) {
	f.namespaces.Shape(network.Everywhere(l))
	f.faults++
	return func() { f.namespaces.Shape(network.Everywhere(network.Link{})) }
}

// write creates znodes with data that does not compress, all at once, and waits until they are acknowledged.
func (f *fixture) write(count, bytes int) {
	f.Helper()
	ctx, cancel := context.WithTimeout(f.Context(), 2*time.Minute)
	defer cancel()
	c := processes.Connect(f, client.Options{Servers: f.cluster.Addresses(), SessionTimeout: 40 * time.Second})
	var all sync.WaitGroup
	for range count {
		path, data := fmt.Sprintf("/written-%x", f.random.Uint64()), make([]byte, bytes)
		_, _ = rand.NewChaCha8([32]byte([]byte(fmt.Sprintf("%32s", path)))).Read(data) // never fails
		all.Go(func() {
			for {
				_, err := c.Create(ctx, path, data, client.CreateOptions{})
				if err == nil || errors.Is(err, client.ErrNodeExists) {
					return
				}
				if !errors.Is(err, client.ErrConnectionLoss) || ctx.Err() != nil {
					f.Errorf("a write of %d bytes: %v", bytes, err)
					return
				}
			}
		})
	}
	all.Wait()
}

// replaceLeader kills the leader, and waits until the others commit.
func (f *fixture) replaceLeader() (killed *processes.Server) {
	f.Helper()
	killed = f.cluster.AwaitLeader()
	killed.Kill()
	f.faults++
	f.cluster.AwaitLeader()
	f.write(1, 1)
	return killed
}

func killFarLeader(f *fixture) {
	defer f.shape(network.Link{Delay: 100 * time.Millisecond})()
	for !f.timeIsUp() {
		killed := f.replaceLeader()
		f.wantSameLeader("a far server returned", func() {
			f.cluster.Start(killed)
			f.cluster.AwaitServing(killed)
		})
	}
}

// largeValuesOnNarrowLinks also lets a follower catch up with them.
func largeValuesOnNarrowLinks(f *fixture) {
	defer f.shape(network.Link{Delay: 75 * time.Millisecond, Megabits: 10})()
	for !f.timeIsUp() {
		f.wantSameLeader("large values were written and caught up with", func() {
			p := f.follower()
			p.Kill()
			f.write(2, 1_000_000)
			f.cluster.Start(p)
			f.cluster.AwaitServing(p)
		})
	}
}

// hangingDisk stops the syncs of the leader, or of a follower, and writes more than a server keeps in flight.
func hangingDisk(f *fixture) {
	disks.Need(f)
	for i := 0; i < 2 || !f.timeIsUp(); i++ {
		server := f.cluster.AwaitLeader()
		if i%2 == 1 {
			server = f.follower()
		}
		resume := disks.HangSyncs(f, server.PID())
		f.faults++
		for range 4 {
			f.write(3, 1_000_000)
		}
		processes.Eventually(f, "the server with the hanging disk serves no clients", func() bool { return server.Mode() == "" })
		resume()
		f.cluster.AwaitServing(server)
		f.pause(5*time.Second, 10*time.Second)
	}
}

func persistentLoss(f *fixture) {
	defer f.shape(network.Link{Delay: 15 * time.Millisecond, Jitter: 10 * time.Millisecond, LossPercent: 5})()
	f.wantSameLeader("packets were lost", func() {
		for !f.timeIsUp() {
			f.write(10, 1000)
			f.pause(time.Second, time.Second)
		}
	})
}

// useNames lists the servers by names that only their own /etc/hosts has. Their name server never answers.
func useNames(f *fixture, specs []processes.Spec) {
	f.hosts = filepath.Join(f.TempDir(), "hosts")
	silent, err := net.ListenPacket("udp", net.JoinHostPort(f.namespaces.ClientHost(), "53"))
	require.NoError(f, err)
	f.Cleanup(func() { _ = silent.Close() })
	resolvConf := filepath.Join(f.TempDir(), "resolv.conf")
	settings := "nameserver " + f.namespaces.ClientHost() + "\nsearch .\noptions attempts:1\n"
	require.NoError(f, os.WriteFile(resolvConf, []byte(settings), 0o644))

	const withFiles = `mount --bind "$0" /etc/hosts && mount --bind "$1" /etc/resolv.conf && shift && exec "$@"`
	var text strings.Builder
	for i := range specs {
		s := &specs[i]
		s.Name = "zk" + strconv.Itoa(i+1) + ".test"
		s.Command = append(s.Command, "unshare", "--mount", "sh", "-c", withFiles, f.hosts, resolvConf)
		fmt.Fprintln(&text, s.Host, s.Name)
	}
	require.NoError(f, os.WriteFile(f.hosts, []byte(text.String()), 0o644))
}

func killWithoutNames(f *fixture) {
	const cached = 5500 * time.Millisecond // for how long Go keeps /etc/hosts
	names, err := os.ReadFile(f.hosts)
	for err == nil && !f.timeIsUp() {
		err = os.Truncate(f.hosts, 0)
		f.pause(cached, cached)
		killed := f.replaceLeader()
		processes.Eventually(f, "the leader logs the trouble", func() bool {
			return strings.Contains(f.cluster.AwaitLeader().ReadLog(), "using its last known address")
		})
		err = errors.Join(err, os.WriteFile(f.hosts, names, 0o644))
		f.cluster.Start(killed)
		f.cluster.AwaitServing(killed)
	}
	assert.NoError(f, err)
}
