package main

import (
	"context"
	"errors"
	"fmt"
	"math"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/wire"
)

// herd is a measure of a thundering herd: a crowd of clients acts at the same moment, while one more client makes one
// write after the other.
type herd struct {
	id, title string
	setup     *setup
	clients   int

	// Each herd has a znode, with this much data and this many children.
	valueBytes int
	children   int
	// read is the operation with which each client reads that znode after a change. If it is 0, each client instead
	// reconnects and renews a watch on every child.
	read wire.OpCode
}

var herds = []herd{
	{id: "herd-value", title: "700 read a changed 1 MB", setup: small, clients: 700, valueBytes: 1_000_000, read: wire.OpGetData},
	{id: "herd-caches", title: "500 renew 3,000 watches", setup: small, clients: 500, children: 3000},
	{id: "herd-list", title: "6,000 list 5,000 children", setup: crowded, clients: 6000, children: 5000, read: wire.OpGetChildren2},
	{id: "herd-watches", title: "3,000 renew 1,000 watches", setup: crowded, clients: 3000, children: 1000},
	{id: "herd-tls", title: "2,000 reconnect with TLS", setup: encrypted, clients: 2000, children: 10},
}

// crowdMeasures returns the measures of crowds and floods.
func crowdMeasures() (list []measure) {
	for _, r := range herds {
		list = append(list, measure{id: r.id, title: r.title, setup: r.setup, peers: zooKeepers, take: r.take})
	}
	return append(list, measure{id: "flood", title: "a write beside a flood of multis", setup: crowded, peers: zooKeepers, take: takeFlood})
}

func crowdRows() (list []tableRow) {
	for _, r := range herds {
		list = append(list,
			tableRow{id: r.id + "-cpu", measure: r.id, title: r.title + ": CPU for each", unit: "µs", lowerIsBetter: true},
			tableRow{id: r.id + "-wait", measure: r.id, title: r.title + ": longest write", unit: "ms", lowerIsBetter: true})
		// Memory is reported only where it is limited, because without a limit a JVM takes far more than it needs.
		if r.setup == small {
			list = append(list, tableRow{id: r.id + "-memory", measure: r.id, title: r.title + ": memory", unit: "MB", lowerIsBetter: true})
		}
	}
	return append(list, tableRow{id: "flood", measure: "flood", title: "a write beside a flood of multis, p50", unit: "ms",
		lowerIsBetter: true})
}

func (r herd) take(ctx context.Context, l *lab, peer string, add func(values)) error {
	ctx, cancel := context.WithCancel(ctx) // frees the crowd's connections
	defer cancel()
	r.clients = l.plan.scaled(r.clients)
	return withClients(ctx, l.loaded[peer], func(c *clients) error {
		if err := r.create(ctx, c.sessions[0]); err != nil {
			return err
		}
		prepare, act := r.actions(ctx)
		return withCrowd(ctx, c.ensemble, r.clients, prepare, func(members crowd) error {
			v, err := r.measure(ctx, c, func() error { return members.allAtOnce(act) })
			if err == nil {
				add(v)
			}
			return err
		})
	})
}

func (r herd) path() string { return "/" + r.id }

func (r herd) childPath(i int) string {
	return fmt.Sprintf("%s/service-configuration-%06d", r.path(), i)
}

func (r herd) childPaths() (paths []string) {
	for i := range r.children {
		paths = append(paths, r.childPath(i))
	}
	return paths
}

// create makes the znodes of the herd, unless an earlier round has done so.
func (r herd) create(ctx context.Context, c *client.Client) error {
	_, err := c.Create(ctx, r.path(), randomValue(r.valueBytes), client.CreateOptions{})
	if errors.Is(err, client.ErrNodeExists) {
		return nil
	}
	if err != nil {
		return err
	}
	return createChildren(ctx, c, r.children, r.childPath)
}

// actions returns what a client does to prepare, and what it does during the measurement. Both use the same requests,
// so that the JVM has compiled the code for them before the measurement begins.
func (r herd) actions(ctx context.Context) (prepare, act func(*crowdClient) error) {
	if r.read != 0 {
		request := &wire.PathWatchRequest{Path: []byte(r.path()), Watch: true}
		act = func(m *crowdClient) error { return m.call(r.read, request) }
		return act, act
	}
	watches := &wire.SetWatches{RelativeZxid: math.MaxInt64, Data: wire.NewStrings(r.childPaths()...)}
	prepare = func(m *crowdClient) error { return m.call(wire.OpSetWatches, watches) }
	return prepare, func(m *crowdClient) error {
		if err := m.connect(ctx); err != nil {
			return err
		}
		return prepare(m)
	}
}

// measure changes the znode, and lets the crowd act. It fails if a client is not served, or if there is an election.
func (r herd) measure(ctx context.Context, c *clients, act func() error) (values, error) {
	if err := c.ensemble.resetPeakMemory(); err != nil {
		return nil, err
	}
	pids := c.ensemble.pids()
	cpuBefore := cpuOf(pids)
	before, err := c.sessions[0].Set(ctx, r.path(), randomValue(r.valueBytes), -1)
	if err != nil {
		return nil, err
	}
	longest, err := longestWrite(ctx, c.ensemble.servers[0].Client, act)
	if err != nil {
		return nil, err
	}
	cpu := cpuOf(pids) - cpuBefore
	after, err := c.sessions[0].Set(ctx, benchNode, nil, -1)
	if err != nil {
		return nil, err
	}
	if epochOf(after) != epochOf(before) {
		return nil, errors.New("the crowd has caused an election")
	}
	v := values{r.id + "-cpu": float64(cpu.Microseconds()) / float64(r.clients), r.id + "-wait": longest}
	v[r.id+"-memory"], err = c.ensemble.peakMemory()
	return v, err
}

func epochOf(s client.Stat) int64 { return s.Mzxid >> 32 }
