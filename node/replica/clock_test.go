package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// Timestamps do not go back while a clock is adjusted. But if a clock was a year ahead for a moment, TTL
// nodes must not live a year longer.
func TestTimestampsAfterClockJump(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	stamp := func(wallMs int64) int64 {
		leader.now += 10
		leader.Tick(leader.now, wallMs)
		leader.Submit(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpSetData, Origin: 1,
			Body: (&wire.SetDataRequest{Path: []byte("/zookeeper"), Version: -1}).Append(nil)}))
		leader.ready()
		var txn tree.Transaction
		records := leader.disk[len(leader.disk)-1].Records
		require.NoError(t, tree.DecodeTransaction(records[len(records)-1].Body(), &txn))
		leader.completeWrites(len(leader.disk))
		return txn.TimeMs
	}
	const now, minute, year = 1_000_000_000, 60_000, 365 * 24 * 3600 * 1000
	for _, c := range []struct{ clock, want int64 }{
		{now, now}, {now - minute, now}, {now + 10, now + 10}, {now + year, now + year}, {now + 20, now + 20}, {now + 15, now + 20},
	} {
		if got := stamp(c.clock); got != c.want {
			t.Errorf("the clock says %d: stamped %d, want %d", c.clock-now, got-now, c.want-now)
		}
	}
}
