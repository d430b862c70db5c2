package election_test

import (
	"fmt"
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Three servers look for a leader. Server 2 wins, because its log is the most recent.
func Example() {
	ids := []zxid.ServerID{1, 2, 3}
	logEnds := map[zxid.ServerID]zxid.Zxid{1: zxid.New(1, 7), 2: zxid.New(1, 9), 3: zxid.New(1, 8)}
	voters := []quorum.Voter{{ID: 1}, {ID: 2}, {ID: 3}}
	cores := map[zxid.ServerID]*election.Core{}
	for _, id := range ids {
		cores[id] = election.New(election.Options{
			Self:   id,
			Timing: election.DefaultTiming(),
			Random: rand.New(rand.NewPCG(uint64(id), 0)),
		})
		cores[id].SetLocal(election.Local{
			Role:        election.Looking,
			Last:        logEnds[id],
			Eligible:    true,
			Electorates: [][]quorum.Voter{voters},
			Peers:       slices.DeleteFunc(slices.Clone(ids), func(peer zxid.ServerID) bool { return peer == id }),
		})
	}

	suggestions := map[zxid.ServerID]election.Suggestion{}
	for now := zab.Millis(10); now < 1000 && len(suggestions) < len(ids); now += 10 {
		for _, id := range ids {
			cores[id].Tick(now)
			ready := cores[id].Ready()
			for _, out := range ready.Send {
				cores[out.To].Step(&out.M) // a real caller sends it to the peer's server_port
			}
			if ready.Suggestion != nil {
				suggestions[id] = *ready.Suggestion // a real caller passes it on to package zab
			}
		}
	}
	for _, id := range ids {
		if s := suggestions[id]; s.Lead {
			fmt.Println("server", id, "should lead")
		} else {
			fmt.Println("server", id, "should follow", s.Follow)
		}
	}
	// Output:
	// server 1 should follow 2
	// server 2 should lead
	// server 3 should follow 2
}
