package budget

import (
	"math"
	"testing"

	"github.com/stretchr/testify/require"
)

func claim(b *Budget, bytes int) *Claim { return b.Claim(bytes, func() {}) }

func oneAtATime() int { return 1 }

func TestSlowLargeClaimsLeaveMemoryForSmallerOnes(t *testing.T) {
	b := New(Limits{MainBytes: 10_000, ReserveBytes: 5000})
	var all []*Claim
	granted := 0
	for range 50 {
		all = append(all, claim(b, 1000))
		if all[len(all)-1].Granted() {
			granted++
		}
	}
	require.Equal(t, 12, granted, "ten fill the main pool, and two leave less than four times their size of the reserve")
	require.True(t, b.Contended() && b.Exhausted() && b.HalfFull())
	small := claim(b, 500)
	require.True(t, small.Granted())
	for _, c := range append(all, small) {
		c.Release()
	}
	require.True(t, b.Idle())
}

func TestSmallClaimsCannotStarveALargeOne(t *testing.T) {
	b := New(Limits{MainBytes: 10_000, ReserveBytes: 5000})
	var small []*Claim
	for range 100 {
		small = append(small, claim(b, 100))
	}
	large := claim(b, 50_000)
	for i := range 50 {
		require.False(t, large.Granted())
		claim(b, 100)
		small[i].Release()
	}
	require.True(t, large.Granted(), "half of the main pool is free")
}

func TestSizesTakeTurns(t *testing.T) {
	b := New(Limits{Claims: oneAtATime})
	var order []int
	claims := []*Claim{claim(b, 1000)}
	for i, bytes := range []int{1000, 1000, 1000, 10, 10} {
		claims = append(claims, b.Claim(bytes, func() { order = append(order, i+1) }))
	}
	claims[0].Release()
	for i := range 5 {
		claims[order[i]].Release()
	}
	require.Equal(t, []int{4, 1, 5, 2, 3}, order)
}

func TestChargedMemoryHoldsBackAllButClaimsWithoutMemory(t *testing.T) {
	b := New(Limits{MainBytes: 1000, ReserveBytes: 100})
	b.Charge(Main, 2000)
	b.Charge(Reserve, 200)
	waiting := claim(b, 1)
	require.False(t, waiting.Granted())
	require.True(t, claim(b, 0).Granted())
	b.Charge(Main, -2000)
	require.True(t, waiting.Granted())
}

func TestATurnLastsForOneStep(t *testing.T) {
	b := New(Limits{Claims: oneAtATime})
	wakes := 0
	permits := NewPermits(func() { wakes++ })
	other := claim(b, 1)
	step := func(asks bool) (hasTurn bool) {
		permits.BeginStep()
		defer permits.EndStep()
		if asks && !permits.Has(b) {
			permits.Request(b, 1)
		}
		return permits.Has(b)
	}
	require.False(t, step(true))
	later := claim(b, 1)
	require.False(t, step(true))
	other.Release()
	require.Equal(t, 1, wakes, "a needless step must keep the place in the queue")
	require.True(t, step(true))
	require.True(t, later.Granted())

	step(true)
	step(false)
	require.False(t, b.Contended(), "a step that waits for something else must leave the queue")
}

func TestAllowance(t *testing.T) {
	const quantum = 100
	b := New(Limits{MainBytes: 1000, ReserveBytes: 1000, Claims: oneAtATime})
	permits := NewPermits(func() {})
	begin := func() {
		permits.Close()
		permits.Request(b, 200)
		permits.BeginStep()
	}
	begin()
	require.Equal(t, Main, permits.Spend(5000))
	require.Equal(t, math.MaxInt, permits.BytesAllowed(quantum), "alone")
	other := claim(b, 1)
	require.Zero(t, permits.BytesAllowed(quantum), "while another waits")
	other.Release()

	b.Charge(Main, 1000)
	begin()
	require.Equal(t, 400, permits.BytesAllowed(quantum))
	require.Equal(t, Reserve, permits.Spend(200))
	require.Zero(t, permits.BytesAllowed(quantum), "after the claimed bytes of the reserve")
}

func TestShrunkClaimKeepsItsAge(t *testing.T) {
	b := New(Limits{MainBytes: 1000})
	holder, older, younger := claim(b, 1000), claim(b, 4000), claim(b, 600)
	require.True(t, older.Shrink(600))
	holder.Release()
	require.True(t, older.Granted())
	require.False(t, younger.Granted())
	require.False(t, older.Shrink(1), "it no longer waits")
	older.Release()
	younger.Release()
	require.True(t, b.Idle())
}
