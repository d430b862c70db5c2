package quorum

import (
	"math/bits"
	"math/rand/v2"
	"testing"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// TestSpare compares Spare with trying every set of failures.
func TestSpare(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	for range 2000 {
		voters := make([]Voter, 1+random.IntN(8))
		groups, heaviest := 1+random.IntN(4), 1+random.IntN(5)
		for i := range voters {
			voters[i] = Voter{zxid.ServerID(i), Vote{uint16(random.IntN(heaviest)), uint16(random.IntN(groups))}}
		}
		up, want := random.Uint()|random.Uint(), len(voters)
		for failed := range uint(1) << len(voters) {
			var count Count
			for _, v := range voters {
				count.Add(v.Vote, up&^failed>>v.ID&1 == 1)
			}
			if !count.Quorum() {
				want = min(want, bits.OnesCount(failed)-1)
			}
		}
		if got := Spare(voters, func(id zxid.ServerID) bool { return up>>id&1 == 1 }); got != want {
			t.Fatalf("voters %v, up %08b: got %d, want %d", voters, uint8(up), got, want)
		}
	}
}
