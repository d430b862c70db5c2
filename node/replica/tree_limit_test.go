package replica

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/wire"
)

func TestTheLowerLimitStopsGrowth(t *testing.T) {
	for name, limits := range map[string]struct{ memory, disks int64 }{
		"the memory's is lower": {fullLimit, 2 * fullLimit},
		"the disks' is lower":   {2 * fullLimit, fullLimit},
		"only the memory's":     {fullLimit, 0},
		"only the disks'":       {0, fullLimit},
	} {
		leader := newScreeningLeader(t)
		leader.opt.TreeBytesMax = limits.memory
		leader.SetDiskBasedTreeLimit(limits.disks)
		_, failure := leader.repeat(func(i int) { leader.create(fmt.Sprint("/", i), 10_000, 0) })
		require.Equal(t, "full", failure, name)
		require.InDelta(t, fullLimit, leader.state.Tree.Bytes(), 11_000, name)
	}
}

// The writes that were admitted under the old limit must not end up in the reserves above the new one.
func TestWritesInFlightLeaveTheReservesFreeWhenTheDisksLimitFalls(t *testing.T) {
	for percent := int64(50); percent > 30; percent-- {
		leader := newScreeningLeader(t)
		leader.SetDiskBasedTreeLimit(fullLimit)
		for i := range 50 {
			leader.create(fmt.Sprint("/", i), 10_000, 0)
		}
		leader.ready()
		leader.SetDiskBasedTreeLimit(fullLimit * percent / 100)
		leader.completeWrites(len(leader.disk))
		require.Len(t, leader.applied, 50)

		leader.create("/member", 1000, wire.FlagEphemeral)
		leader.expect(t, fmt.Sprint("a registration at ", percent, " %"), "ok")
	}
}
