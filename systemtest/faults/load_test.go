//go:build linux

package faults

import (
	"cmp"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/zabkeeper/zabkeeper/systemtest/internal/history"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// startLoad starts clients that know all servers, including the planned ones.
func (f *fixture) startLoad() {
	f.load = history.Start(f.cluster.Addresses(), history.Options{
		Clients: cmp.Or(f.scenario.clients, *clientsFlag),
		Seed:    f.seed + f.loads<<48,
		Dial:    f.dial,
	})
	f.loads++
}

// stopLoad stops the clients, adds their traffic to that of earlier loads, and returns what they saw.
func (f *fixture) stopLoad() *history.History {
	h := f.load.Stop()
	f.load = nil
	last := h.Traffic()
	f.traffic.Answered += last.Answered
	f.traffic.Unknown += last.Unknown
	f.traffic.Seconds += last.Seconds
	f.traffic.PerSecond = float64(f.traffic.Answered) / f.traffic.Seconds
	f.traffic.LongestGap = max(f.traffic.LongestGap, last.LongestGap)
	return h
}

// check checks what the clients of a load saw, and compares it with the servers' histories. All servers must serve.
func (f *fixture) check(h *history.History) {
	f.Helper()
	begin := time.Now()
	assert.NoError(f, h.Check(clientAddresses(f.cluster.Servers)))
	checked := time.Now()
	f.cluster.SameHistories()
	assert.NoError(f, h.CheckAgainst(f.cluster.JSONHistory(f.cluster.Servers[0])))
	f.Logf("checked in %.1f s, histories compared in %.1f s", checked.Sub(begin).Seconds(), time.Since(checked).Seconds())
	if f.afterCheck != nil {
		f.afterCheck()
	}
}

func clientAddresses(servers []*processes.Server) (addresses []string) {
	for _, p := range servers {
		addresses = append(addresses, p.Client)
	}
	return addresses
}
