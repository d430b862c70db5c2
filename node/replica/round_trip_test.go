package replica

import (
	"testing"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func TestSilentLeaderIsLeftForOneThatWorks(t *testing.T) {
	for name, c := range map[string]struct {
		established bool
		heard       []zxid.ServerID
		leaves      bool
	}{
		"the other one works":           {established: true, heard: []zxid.ServerID{1}, leaves: true},
		"it has only won":               {heard: []zxid.ServerID{1}},
		"it hears this server's leader": {established: true, heard: []zxid.ServerID{1, 2}},
	} {
		r := emptyReplica(zab.DefaultCounterLimit, zab.Member{ID: 1, Voter: true}, zab.Member{ID: 2, Voter: true}, zab.Member{ID: 3, Voter: true})
		r.Tick(1000, 1000)
		r.core.Follow(2)
		r.Ready()
		r.ElectionMessage(&election.Message{Kind: election.Heartbeat, From: 3, Role: election.Leading, Leader: 3, LeaderEpoch: 5,
			Established: c.established, Live: true, Heard: c.heard})
		if leader, _ := r.core.Leader(); (leader != 2) != c.leaves {
			t.Errorf("%s: server 1 follows server %d", name, leader)
		}
	}
}
