package replica

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab"
)

// Retire leaves leadership to other servers, as long as they are a quorum without this one (rule drain-leaves-no-doubt). A leader
// hands over to the follower with the most records among those that are not stopping too. That is not always possible, and others may
// hand over to this server later, so the caller repeats the call.
func (r *Replica) Retire() {
	r.election.Retire()
	if !r.core.IsLeader() || !r.election.RoomElsewhere() {
		return
	}
	followers := r.core.Followers()
	slices.SortStableFunc(followers, func(a, b zab.FollowerStatus) int { return cmp.Compare(b.Matched, a.Matched) })
	for _, f := range followers {
		if r.election.Fit(f.Server) && r.core.HandOver(f.Server, "this server is stopping") {
			return
		}
	}
}
