package steering

import (
	"math/rand/v2"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTiesAreBrokenAtRandom(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	candidates := []Candidate{{}, {}, {}, {Connections: 1}, {Doubtful: true, Home: true}, {Lost: true}}
	chosen := make([]int, len(candidates))
	for range 300 {
		chosen[Choose(candidates, random)]++
	}
	require.InDeltaSlice(t, []int{100, 100, 100}, chosen[:3], 30)
	require.Equal(t, []int{0, 0, 0}, chosen[3:])
	require.Equal(t, 1, Choose([]Candidate{{}, {Home: true, Connections: 1}}, random))
}

func TestWhenAConnectionLeaves(t *testing.T) {
	for name, test := range map[string]struct {
		wait      Wait
		own, best Answer
		leaves    bool
	}{
		"its server hangs":             {Wait{TimeoutMs: 6000, SilentMs: 1000, MayMove: true}, Silent, Ready, true},
		"it has only begun to wait":    {Wait{TimeoutMs: 6000, SilentMs: 999, MayMove: true}, Silent, Ready, false},
		"its timeout is long":          {Wait{TimeoutMs: 60_000, SilentMs: 3000, MayMove: true}, Silent, Ready, true},
		"a heartbeat is missing":       {Wait{TimeoutMs: 60_000, QuietMs: 3000, MayMove: true}, Silent, Ready, true},
		"a heartbeat is due":           {Wait{TimeoutMs: 6000, QuietMs: 2999, MayMove: true}, Silent, Ready, false},
		"it is idle and cannot move":   {Wait{TimeoutMs: 6000, QuietMs: 9000}, Silent, Ready, false},
		"only probes fail":             {Wait{TimeoutMs: 6000, SilentMs: 0, MayMove: true}, Silent, Ready, false},
		"its server is slow or full":   {Wait{TimeoutMs: 6000, SilentMs: 5000, MayMove: true}, Alive, Ready, false},
		"the network is out":           {Wait{TimeoutMs: 6000, SilentMs: 5000, MayMove: true}, Silent, Silent, false},
		"there is no leader":           {Wait{TimeoutMs: 6000, SilentMs: 5000, MayMove: true}, Silent, Alive, false},
		"a direct client still waits":  {Wait{TimeoutMs: 6000, SilentMs: 3999}, Silent, Ready, false},
		"a direct client has given up": {Wait{TimeoutMs: 6000, SilentMs: 4000}, Silent, Ready, true},
	} {
		require.Equal(t, test.leaves, test.wait.Leaves(test.own, test.best), name)
	}
}

func TestWhenAConnectionReturns(t *testing.T) {
	due := Absence{TimeoutMs: 30_000, CalmMs: 15_000, DelayMs: 15_000, Surplus: 1}
	require.True(t, due.Returns(Ready, Ready))
	require.False(t, due.Returns(Alive, Ready))
	require.False(t, due.Returns(Ready, Alive))
	short, early, even := due, due, due
	short.TimeoutMs = 6000
	early.CalmMs--
	even.Surplus = 0
	for _, a := range []Absence{short, early, even} {
		require.False(t, a.Returns(Ready, Ready), a)
	}
}
