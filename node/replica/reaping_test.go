package replica

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
)

// TestReapPace: removals are spread over each minute and do not exceed the limit, however often the leader
// ticks.
func TestReapPace(t *testing.T) {
	for _, c := range []struct {
		perMinute int
		tick      clock.Millis
	}{{10_000, 10}, {600, 10}, {60, 10}, {1, 10}, {1_000_000, 10}, {60, 7000}} {
		p := reapPace{from: 1000}
		removed, most := 0, 0
		for now := clock.Millis(1000); now < 61_000; now += c.tick {
			at := 0
			for p.due(now, c.perMinute) {
				p.done++
				at++
			}
			removed += at
			if now > 1000 {
				most = max(most, at)
			}
		}
		if removed > c.perMinute || removed < c.perMinute*8/10 {
			t.Errorf("%d a minute: %d were removed", c.perMinute, removed)
		}
		if fair := int(int64(c.perMinute)*int64(c.tick)/60_000) + 1; most > fair {
			t.Errorf("%d a minute: %d at once, want at most %d", c.perMinute, most, fair)
		}
	}
}

// withIdleContainers returns a leader whose tree has so many containers that are due for removal, and the number of its other znodes.
func withIdleContainers(t *testing.T, count, perMinute int) (leader *loneLeader, others int) {
	leader = newLoneLeader(t, zab.DefaultCounterLimit)
	for i := range count {
		create := wire.CreateRequest{Path: fmt.Append(nil, "/order-", i), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: wire.FlagContainer}
		leader.Submit(superUserTxn(tree.OpCreateContainer, create.Append(nil)))
	}
	leader.run(10)
	others = leader.State().Tree.NodeCount() - count
	require.Positive(t, others)
	leader.opt.Reaping = ReaperOptions{Interval: 1000, PerMinute: perMinute, NeverUsedMs: 1}
	return leader, others
}

// run lets ticks pass with a disk that keeps up.
func (s *loneLeader) run(ticks int) {
	for range ticks {
		s.tick()
		for len(s.disk) > 0 {
			s.completeWrites(len(s.disk))
		}
	}
}

func TestReapingWithoutALimitKeepsPace(t *testing.T) {
	leader, others := withIdleContainers(t, 30_000, 0)
	leader.run(10)
	assert.Equal(t, others, leader.State().Tree.NodeCount())
	assert.False(t, leader.ReaperIsBehind())
}

// Each batch has more creates than one step of a scan can find.
func TestReapingKeepsPaceWithLargeBatches(t *testing.T) {
	const perBatch, batches = 20_000, 16
	leader, _ := withIdleContainers(t, 1, 0)
	leader.opt.Reaping.Interval = 10
	for batch := range batches {
		for i := range perBatch {
			create := wire.CreateRequest{Path: fmt.Append(nil, "/", batch, "-", i), ACL: wire.NewACLs(wire.WorldAnyone(wire.PermAll)), Flags: wire.FlagContainer}
			leader.Submit(superUserTxn(tree.OpCreateContainer, create.Append(nil)))
		}
		leader.run(1)
	}
	assert.Less(t, leader.State().Tree.NodeCount(), 5*perBatch)
}

func TestReapingWaitsForAStuckDisk(t *testing.T) {
	leader, others := withIdleContainers(t, 30_000, 0)
	leader.tick()
	leader.tick() // the first step became a batch, so this one waits
	queued := len(leader.order.waiting)
	require.Positive(t, queued)
	for range 10 {
		leader.tick()
	}
	assert.Equal(t, queued, len(leader.order.waiting))
	leader.run(10)
	assert.Equal(t, others, leader.State().Tree.NodeCount())
}

func TestReapingSaysWhenItIsBehind(t *testing.T) {
	leader, others := withIdleContainers(t, 300, 6000) // three intervals
	leader.run(50)
	assert.False(t, leader.ReaperIsBehind())
	leader.run(100)
	assert.True(t, leader.ReaperIsBehind())
	leader.run(200)
	assert.Equal(t, others, leader.State().Tree.NodeCount())
	assert.False(t, leader.ReaperIsBehind())
}
