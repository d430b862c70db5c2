package recipes

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
)

// plan has, for each partition, the member that should own it. It only spreads the work: the locks keep two owners apart.
type plan []string

func decodePlan(path string, data []byte) (p plan, err error) {
	if json.Unmarshal(data, &p) != nil || len(p) == 0 {
		return nil, fmt.Errorf("%s: %w: it is not a plan of shards; use another path, or delete it", path, ErrValue)
	}
	return p, nil
}

func (p plan) encode() []byte {
	data, _ := json.Marshal(p) // cannot fail for strings
	return data
}

// balanced returns the plan in which the members' shares differ by at most one, and that moves the fewest partitions. All members
// compute the same one, and a balanced plan stays as it is. There must be a member.
func (p plan) balanced(members []string) plan {
	load := map[string]int{}
	for _, owner := range p {
		load[owner]++
	}
	// Those who have the most get the larger shares, so that they can keep the most.
	members = slices.SortedFunc(slices.Values(members), func(a, b string) int { return cmp.Or(load[b]-load[a], cmp.Compare(a, b)) })
	room := map[string]int{}
	for i, m := range members {
		room[m] = len(p) / len(members)
		if i < len(p)%len(members) {
			room[m]++
		}
	}
	next := make(plan, len(p))
	for partition, owner := range p {
		if room[owner] > 0 {
			next[partition] = owner
			room[owner]--
		}
	}
	for partition := range next {
		if next[partition] != "" {
			continue
		}
		for room[members[0]] == 0 {
			members = members[1:]
		}
		next[partition] = members[0]
		room[members[0]]--
	}
	return next
}
