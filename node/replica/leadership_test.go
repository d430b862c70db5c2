package replica

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Server 2 leads epoch 1, and names server 3 as its successor. Then server 1 gets a heartbeat.
func TestSuccessorThatHasLedIsLeft(t *testing.T) {
	for name, test := range map[string]struct {
		from, leader zxid.ServerID
		last         zxid.Zxid
		leaves       bool
	}{
		"the successor has stepped down":         {from: 3, last: zxid.New(2, 0), leaves: true},
		"it follows its own successor":           {from: 3, leader: 2, last: zxid.New(3, 0), leaves: true},
		"it has yet to learn of the transfer":    {from: 3, leader: 2, last: zxid.New(1, 9)},
		"it leads":                               {from: 3, leader: 3, last: zxid.New(2, 0)},
		"another server has a later epoch's log": {from: 2, last: zxid.New(2, 0)},
	} {
		t.Run(name, func(t *testing.T) {
			r := emptyReplica(zab.DefaultCounterLimit, zab.Member{ID: 1, Voter: true}, zab.Member{ID: 2, Voter: true}, zab.Member{ID: 3, Voter: true})
			r.Tick(1000, 1000)
			r.core.Follow(2)
			r.core.LinkUp(1, 2, zab.Incarnation{2})
			r.HandleMessage(1, &zab.Message{Kind: zab.NewEpoch, Epoch: 1})
			for _, op := range r.Ready().Persist {
				r.core.Persisted(op.Seq)
			}
			r.HandleMessage(1, &zab.Message{Kind: zab.HandOver, Epoch: 1, Seq: 3})
			r.Ready()
			leader, _ := r.core.Leader()
			require.Equal(t, zxid.ServerID(3), leader)

			r.ElectionMessage(&election.Message{Kind: election.Heartbeat, From: test.from, Leader: test.leader, Last: test.last})
			require.Equal(t, test.leaves, r.core.Role() == zab.Looking)
		})
	}
}

// A called election waits for a slow disk, but only for so long, however often an impatient operator repeats the call.
func TestRepeatedCallsDoNotPostponeAnElection(t *testing.T) {
	leader := newLoneLeader(t, zab.DefaultCounterLimit)
	leader.submit("/not-on-disk")
	due := leader.now + electionCallWaitMax
	for leader.now+10 < due {
		leader.CallElection()
		leader.tick()
		require.True(t, leader.core.Serving(), "the leader has not waited for its disk")
	}
	leader.Tick(due, int64(due))
	require.Equal(t, zab.Looking, leader.core.Role())
}
