//go:build linux

package faults

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var (
	bigFlag   = flag.Int("big", 192, "MiB of state in scenario 17")
	stormFlag = flag.Int("storm", 1000, "clients in scenario 18")
)

func sizeScenarios() []scenario {
	return []scenario{
		{number: 17, name: "large snapshots while the leader dies", voters: 3,
			settings: "snapshots_kept = 1\nsnapshot_bytes = 33554432\n", run: bigState},
		{number: 18, name: "many clients reconnect at once", voters: 3, run: reconnectStorm},
	}
}

const bigNode = 512 << 10

// bigState wipes followers, which then get large snapshots while leaders are killed.
func bigState(f *fixture) {
	fill(f, *bigFlag)
	for _, p := range f.cluster.Servers { // snapshots are throttled, so they can lag behind the filling
		processes.Within(f, 5*time.Minute, "every server has trimmed its log", func() bool { return hasTrimmedLog(p) })
	}
	f.deadline = time.Now().Add(duration()) // without the time for filling
	for !f.timeIsUp() {
		p := f.follower()
		begin := len(p.ReadLog())
		votes := f.startWiped(p)
		f.pause(200*time.Millisecond, 1500*time.Millisecond)
		leader := f.cluster.AwaitLeader()
		f.restart(leader, 500*time.Millisecond)
		processes.Within(f, 5*time.Minute, "the wiped server serves", func() bool { return p.Mode() != "" })
		processes.Within(f, 5*time.Minute, "the wiped server votes again", votes)
		if !strings.Contains(p.ReadLog()[begin:], "snapshot from the leader installed") {
			f.Errorf("server %d recovered without a snapshot:\n%s", p.ID, p.LastLines(10))
		}
		processes.Within(f, 5*time.Minute, "the killed leader serves", func() bool { return leader.Mode() != "" })
	}
}

// fill creates nodes of this total size.
func fill(f *fixture, megabytes int) {
	f.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
	defer cancel()
	c := processes.Connect(f, client.Options{Servers: f.cluster.Addresses(), SessionTimeout: 30 * time.Second})
	_, err := c.Create(ctx, "/big", nil, client.CreateOptions{})
	require.NoError(f, err)
	data := make([]byte, bigNode)
	for i := range megabytes << 20 / bigNode {
		for k := range data {
			data[k] = byte(f.random.Uint32()) // random data does not compress
		}
		for {
			_, err := c.Create(ctx, fmt.Sprintf("/big/%d", i), data, client.CreateOptions{})
			if err == nil || errors.Is(err, client.ErrNodeExists) {
				break
			}
			if ctx.Err() != nil {
				f.Fatal(err)
			}
		}
	}
}

// reconnectStorm connects many clients and kills servers. Their clients must reconnect to the others without losing their
// sessions.
func reconnectStorm(f *fixture) {
	var limit syscall.Rlimit
	if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil || limit.Cur < uint64(*stormFlag)+1000 {
		f.Skipf("skipped: the limit of %[2]d open files is too low for %[1]d connections; raise it with 'ulimit -n'", *stormFlag, limit.Cur)
	}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var connected, expired atomic.Int64
	clients := make([]*client.Client, *stormFlag)
	var wg sync.WaitGroup
	slots := make(chan struct{}, 64)
	for i := range clients {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			options := client.Options{Servers: f.cluster.Addresses(), SessionTimeout: 40 * time.Second}
			up := false
			options.OnState = func(s client.StateChange) {
				if now := s.State == client.StateConnected; now != up {
					up = now
					connected.Add(map[bool]int64{true: 1, false: -1}[now])
				}
				if s.State == client.StateExpired {
					expired.Add(1)
				}
			}
			var err error
			clients[i], err = client.Dial(ctx, options)
			assert.NoError(f, err)
		})
	}
	wg.Wait()
	f.deadline = time.Now().Add(duration())
	all := func() bool { return connected.Load() == int64(len(clients)) }
	for i := 0; !f.timeIsUp() && !f.Failed(); i++ {
		p := f.cluster.AwaitLeader()
		if i%2 == 1 {
			p = f.anyServer()
		}
		begin := time.Now()
		f.restart(p, time.Second)
		processes.Eventually(f, "all clients have reconnected", all)
		f.Logf("%d clients had reconnected %v after server %d was killed", len(clients),
			time.Since(begin).Round(time.Millisecond), p.ID)
		f.cluster.AwaitServing(p)
	}
	if n := expired.Load(); n > 0 {
		f.Errorf("%d sessions expired", n)
	}
	for _, c := range clients {
		wg.Go(func() {
			slots <- struct{}{}
			defer func() { <-slots }()
			if c != nil {
				_ = c.Close(ctx)
			}
		})
	}
	wg.Wait()
}
