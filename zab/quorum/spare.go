package quorum

import (
	"maps"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Spare considers the voters for which the function 'has' returns true. It returns how many of them may fail, in the
// worst case, while the rest remain a quorum. The result is negative if they are not a quorum now.
func Spare(voters []Voter, has func(zxid.ServerID) bool) int {
	groups := map[uint16]group{}
	weights := map[uint16][]int{} // for each group, the weights of the voters that 'has' accepts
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
