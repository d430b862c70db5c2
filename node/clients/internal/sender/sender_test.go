package sender

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/internal/worker"
)

type host struct {
	worker.Host
	wakes int
}

func (h *host) Start(string, worker.Worker) func() { return func() { h.wakes++ } }

func TestConnectionsAreServedInOrderUntilTheEnd(t *testing.T) {
	var served []int
	h := new(host)
	s := Start(h, func(c int) { served = append(served, c) })
	require.Equal(t, worker.Parked, s.Step().State)
	s.Enqueue(1, 2)
	s.Step()
	s.Enqueue(3)
	s.Close()
	for s.Step().State == worker.Again {
	}
	require.Equal(t, []int{1, 2, 3}, served)
	require.Equal(t, worker.Done, s.Step().State)
	require.Equal(t, 3, h.wakes)
}

func TestEachConnectionKeepsItsSender(t *testing.T) {
	for count, want := range map[int][][]uint64{
		0: {{1, 2, 3, 4, 2}},
		3: {{2, 2}, {1, 4}, {3}},
	} {
		var served []uint64
		g := StartGroup(new(host), count, func(c uint64) uint64 { return c }, func(c uint64) { served = append(served, c) })
		g.Enqueue(1, 2, 3)
		g.Enqueue(4, 2)
		g.Close()
		require.Len(t, g.senders, len(want))
		for i, s := range g.senders {
			served = nil
			for s.Step().State == worker.Again {
			}
			require.Equal(t, want[i], served)
			require.Equal(t, worker.Done, s.Step().State)
		}
	}
}

func TestSendersGetEqualShares(t *testing.T) {
	for stride := uint64(1); stride <= 4; stride++ {
		g := StartGroup(new(host), 8, func(c uint64) uint64 { return c * stride }, nil)
		for c := range uint64(800) {
			g.Enqueue(c)
		}
		for _, s := range g.senders {
			require.InDelta(t, 100, len(s.queue), 10, "stride %d", stride)
		}
	}
}
