//go:build linux

package faults

import (
	"context"
	"flag"
	"fmt"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/faults/network"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

var failoversFlag = flag.Int("failovers", 3, "how often TestFailover kills the leader, and how often it isolates it")

const (
	probeEvery   = 5 * time.Millisecond
	probesMax    = 400 // in flight
	probeTimeout = 10 * time.Second
)

// These limits hold for a cluster in a local network with the default settings. The test checks them only after
// failoversForLimits failovers.
const (
	killedMedianMax    = 800 * time.Millisecond
	killed99Max        = 1500 * time.Millisecond
	isolatedMax        = 2 * time.Second
	failoversForLimits = 20
	// An isolated leader holds its own clients for a quarter of their timeout (rule holds-end).
	heldMax = isolatedMax + probeTimeout/4
	// After several short connections the client library waits before it reconnects. betweenFailovers prevents that.
	betweenFailovers = 1500 * time.Millisecond
)

// TestFailover measures how long writes wait when the leader dies, and when it loses the other servers.
func TestFailover(t *testing.T) {
	killed, _ := measureFailover(t, "leader killed", false, func(c *processes.Cluster, _ network.Network,
		p *processes.Server) func() {
		p.Kill()
		return func() { c.Start(p) }
	})
	isolated, isolatedAtFollower := measureFailover(t, "leader isolated", true, func(c *processes.Cluster, n network.Network,
		p *processes.Server) func() {
		n.Set(network.Around(p.ID, len(c.Servers))...)
		return func() { n.Set() }
	})
	if *failoversFlag < failoversForLimits {
		t.Run("limits", func(t *testing.T) { t.Skip("too few failovers to judge their times; 'make failover' does that") })
		return
	}
	if p50, p99 := quantile(killed, 50), quantile(killed, 99); p50 >= killedMedianMax || p99 >= killed99Max {
		t.Errorf("killed leaders: p50 %v, p99 %v, want less than %v and %v", p50, p99, killedMedianMax, killed99Max)
	}
	require.NotEmpty(t, isolatedAtFollower, "the client was never connected to a follower")
	if most := quantile(isolatedAtFollower, 100); most >= isolatedMax {
		t.Errorf("isolated leaders: up to %v for a follower's client, want less than %v", most, isolatedMax)
	}
	if most := quantile(isolated, 100); most >= heldMax {
		t.Errorf("isolated leaders: up to %v, want less than %v", most, heldMax)
	}
}

// measureFailover returns all times, and those for which the client was connected to a follower. Both are sorted.
func measureFailover(t *testing.T, what string, links bool, fault func(c *processes.Cluster, n network.Network,
	leader *processes.Server) (end func())) (times, atFollower []time.Duration) {
	t.Helper()
	f := &fixture{T: t, scenario: &scenario{voters: 3}}
	if links {
		f.scenario.link = cuttable
	}
	f.prepare()
	probe := startProbe(t, f.cluster.Addresses())
	for range *failoversFlag {
		processes.Eventually(t, "writes are acknowledged",
			func() bool { return probe.answeredSince(time.Now().Add(-200 * time.Millisecond)) })
		p := f.cluster.AwaitLeader()
		atLeader := probe.c.Server() == p.Client
		end := fault(f.cluster, f.net, p)
		begin := time.Now()
		probe.startMeasuring(begin)
		processes.Eventually(t, what+": a write is acknowledged", func() bool { return probe.first() > 0 })
		times = append(times, probe.first())
		if atLeader {
			t.Logf("%s: its own client waited %v", what, probe.first().Round(time.Millisecond))
		} else {
			atFollower = append(atFollower, probe.first())
		}
		end()
		f.cluster.AwaitServing(f.cluster.Servers...)
		f.cluster.AwaitLeader()
		<-time.After(betweenFailovers)
	}
	probe.stop()
	slices.Sort(times)
	slices.Sort(atFollower)
	line := fmt.Sprintf("%s, %d times: p50 %v, p99 %v, longest %v", what, len(times), quantile(times, 50),
		quantile(times, 99), quantile(times, 100))
	t.Log(line)
	results.note(line)
	return times, atFollower
}

// quantile returns the smallest of these sorted times that the given percentage does not exceed.
func quantile(times []time.Duration, percent int) time.Duration {
	i := (len(times)*percent + 99) / 100
	return times[max(i, 1)-1].Round(time.Millisecond)
}

// probe is a client that starts a write every 5 ms, even if earlier ones are still in flight.
type probe struct {
	cancel context.CancelFunc
	wg     sync.WaitGroup
	c      *client.Client

	mu            sync.Mutex
	last          time.Time     // the start of the last acknowledged write
	since         time.Time     // the start of the measurement
	firstAckDelay time.Duration // see first
}

func startProbe(t *testing.T, addresses []string) *probe {
	t.Helper()
	ctx, cancel := context.WithCancel(context.Background())
	t.Cleanup(cancel)
	c, err := client.Dial(ctx, client.Options{Servers: addresses, SessionTimeout: probeTimeout})
	require.NoError(t, err)
	_, err = c.Create(ctx, "/probe", nil, client.CreateOptions{})
	require.NoError(t, err)
	p := &probe{cancel: cancel, c: c}
	p.wg.Go(func() {
		tick := time.NewTicker(probeEvery)
		defer tick.Stop()
		slots := make(chan struct{}, probesMax)
		for {
			select {
			case <-ctx.Done():
				return
			case <-tick.C:
			}
			select {
			case slots <- struct{}{}:
				p.wg.Go(func() {
					p.write(ctx)
					<-slots
				})
			default:
			}
		}
	})
	return p
}

func (p *probe) write(ctx context.Context) {
	begin := time.Now()
	if _, err := p.c.Set(ctx, "/probe", nil, client.AnyVersion); err != nil {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	if begin.After(p.last) {
		p.last = begin
	}
	if p.firstAckDelay == 0 && !p.since.IsZero() && begin.After(p.since) {
		p.firstAckDelay = time.Since(p.since)
	}
}

func (p *probe) startMeasuring(since time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.since, p.firstAckDelay = since, 0
}

// first returns the time from the start of the measurement to the first acknowledged write that began later, or 0 if
// there is none yet.
func (p *probe) first() time.Duration {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.firstAckDelay
}

func (p *probe) answeredSince(t time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.last.After(t)
}

func (p *probe) stop() {
	p.cancel()
	p.wg.Wait()
	_ = p.c.Close(context.Background())
}
