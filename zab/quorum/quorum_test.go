package quorum

import (
	"slices"
	"testing"

	"pgregory.net/rapid"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

func votes() *rapid.Generator[[]Vote] {
	return rapid.SliceOfN(rapid.Custom(func(t *rapid.T) Vote {
		return Vote{Weight: rapid.Uint16Range(0, 3).Draw(t, "weight"), Group: rapid.Uint16Range(0, 3).Draw(t, "group")}
	}), 1, 7)
}

func quorate(list []Vote, has func(i int) bool) bool {
	var c Count
	for i, v := range list {
		c.Add(v, has(i))
	}
	return c.Quorum()
}

// naive counts each group separately.
func naive(list []Vote, has func(i int) bool) bool {
	groups, agree := map[uint16]bool{}, 0
	for _, v := range list {
		groups[v.Group] = true
	}
	for g := range groups {
		yes, no := 0, 0
		for i, v := range list {
			switch weight := max(1, int(v.Weight)); {
			case v.Group != g:
			case has(i):
				yes += weight
			default:
				no += weight
			}
		}
		if yes > no {
			agree++
		}
	}
	return 2*agree > len(groups)
}

// TestAgainstNaiveCount also checks the property that the protocol rests on: two quorums share a voter.
func TestAgainstNaiveCount(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		list := votes().Draw(t, "votes")
		every := 1 << len(list)
		for set := range every {
			has := func(i int) bool { return set>>i&1 == 1 }
			got := quorate(list, has)
			if want := naive(list, has); got != want {
				t.Fatalf("%b of %v: got %v, want %v", set, list, got, want)
			}
			if got && quorate(list, func(i int) bool { return !has(i) }) {
				t.Fatalf("%b of %v and the other voters are both quorums", set, list)
			}
		}
	})
}

// TestVotes has three data centres with three servers each, and one with more votes.
func TestVotes(t *testing.T) {
	centres := []Vote{{1, 1}, {1, 1}, {1, 1}, {1, 2}, {1, 2}, {1, 2}, {1, 3}, {1, 3}, {1, 3}}
	for _, c := range []struct {
		list []Vote
		has  []int
		want bool
	}{
		{nil, nil, false},
		{make([]Vote, 4), []int{0, 1}, false},
		{make([]Vote, 4), []int{0, 1, 3}, true},
		{[]Vote{{3, 0}, {1, 0}, {1, 0}}, []int{0}, true},
		{[]Vote{{3, 0}, {1, 0}, {1, 0}}, []int{1, 2}, false},
		{centres, []int{0, 1, 3, 4}, true}, // four of nine servers: two data centres
		{centres, []int{0, 1, 2, 3, 6}, false},
	} {
		has := func(i int) bool {
			return slices.Contains(c.has, i)
		}
		if got := quorate(c.list, has); got != c.want {
			t.Errorf("servers %v of %v: got %v", c.has, c.list, got)
		}
	}
}

// TestJoint checks every record separately.
func TestJoint(t *testing.T) {
	for before := range zxid.Zxid(6) {
		for after := range zxid.Zxid(6) {
			for change := zxid.Zxid(1); change < 6; change++ {
				want := zxid.Zxid(0)
				for z := want + 1; z <= before && (z < change || z <= after); z++ {
					want = z
				}
				if got := Joint(before, after, change); got != want {
					t.Errorf("old voters have %d, new ones %d, the change is %d: got %d, want %d", before, after, change, got, want)
				}
			}
		}
	}
}
