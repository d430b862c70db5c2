package replica

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/lineage"
	"github.com/zabkeeper/zabkeeper/zab"
)

func TestEpochWithoutTransactionsGetsNoID(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	require.Empty(t, lineage.ReadEpochList(leader.State().Tree).IDs)
	require.Zero(t, leader.Core().Last().Counter())
}

// Writes are waiting at each renewal, so the leader could propose before it has applied the last list.
func TestEveryRenewedEpochGetsAnID(t *testing.T) {
	leader := newLoneLeader(t, 3)
	for i := range 20 {
		leader.submit(fmt.Sprint("/", i))
		if i%3 == 0 {
			leader.completeWrites(len(leader.disk))
		}
	}
	for len(leader.disk) > 0 {
		leader.completeWrites(len(leader.disk))
	}
	require.Len(t, leader.applied, 20)
	ids := map[lineage.ID]bool{}
	for _, end := range leader.State().History().Ends {
		require.Equal(t, end.Zxid.Counter() > 0, end.ID != 0, "%+v", end)
		require.False(t, end.ID != 0 && ids[end.ID])
		ids[end.ID] = true
	}
	require.Greater(t, len(ids), 2)
}
