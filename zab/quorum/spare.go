package quorum

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Spare returns how many of the voters for which has is true may fail, in the worst case, while the rest of them remain
// a quorum. It is negative if they are not a quorum now.
func Spare(voters []Voter, has func(zxid.ServerID) bool) int {
	groups := map[uint16]group{}
	weights := map[uint16][]int{} // by group: of the voters for which has is true
	for _, v := range voters {
		g := groups[v.Group]
		g.all += v.count()
		if has(v.ID) {
			g.yes += v.count()
			weights[v.Group] = append(weights[v.Group], v.count())
		}
		groups[v.Group] = g
	}
	// In the worst case, the voters with the highest weights fail, in the groups that tolerate the fewest failures.
	var failures []int // for each group, how many failures end its majority
	for _, number := range slices.Sorted(maps.Keys(groups)) {
		g := groups[number]
		failed := 0
		for _, weight := range slices.Backward(slices.Sorted(slices.Values(weights[number]))) {
			if g.agrees() {
				g.yes -= weight
				failed++
			}
		}
		failures = append(failures, failed)
	}
	slices.Sort(failures)
	fatal := 0
	for _, n := range failures[:len(groups)-len(groups)/2] {
		fatal += n
	}
	return fatal - 1
}
