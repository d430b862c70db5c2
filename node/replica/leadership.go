package replica

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file has the reasons to change the leader other than its failure and priorities.

const (
	electionReason = "an election was called"
	handOverReason = "an operator chose another leader"
)

// CallElection starts an election. A server without a leader stands; otherwise the leader steps down. No
// acknowledged write is lost. It returns false if this server cannot reach its leader.
func (r *Replica) CallElection() bool {
	switch r.core.Role() {
	case zab.Looking:
		r.election.CallElection()
	case zab.Leading:
		r.beginElectionCall()
	case zab.Following:
		if !r.core.Linked() {
			return false
		}
		r.core.SendToLeader(zab.Message{Kind: ElectionCall})
	}
	return true
}

// electionCall is an election for which the leader has yet to step down. Ranks count only what is on disk, so it first lets the
// last writes reach every disk. There usually is one, because the caller has just opened its session (rule highest-rank-first).
type electionCall struct {
	last     zxid.Zxid    // the leader's last record at the time of the call
	deadline clock.Millis // 0 if no election is called
}

// electionCallWaitMax is how long a called election waits for a slow disk. The leader serves its clients in that time.
const electionCallWaitMax clock.Millis = 500

func (r *Replica) beginElectionCall() {
	if r.electionCall.deadline == 0 {
		r.electionCall = electionCall{last: r.core.Last(), deadline: r.now + electionCallWaitMax}
	}
	r.maybeStepDownForElection()
}

// maybeStepDownForElection steps down if an election was called, and need not wait any longer.
func (r *Replica) maybeStepDownForElection() {
	call := r.electionCall
	if call.deadline == 0 {
		return
	}
	if r.now >= call.deadline || r.allVotersHave(call.last) {
		r.core.Leave(electionReason)
	}
}

// allVotersHave reports whether a record is on the disks of this leader, and of all voters that keep up with it.
func (r *Replica) allVotersHave(z zxid.Zxid) bool {
	for _, f := range r.core.Followers() {
		if f.Voter && f.UpToDate && f.Matched < z {
			return false
		}
	}
	return r.core.Durable() >= z
}

// HandOver asks the leader to give its leadership to a server, or to the most up-to-date follower if
// to is 0. It returns false if this server leads and that follower cannot take over, or if it has no leader.
func (r *Replica) HandOver(to zxid.ServerID) bool {
	if r.core.Linked() {
		r.core.SendToLeader(zab.Message{Kind: HandOverCall, Seq: uint64(to)})
		return true
	}
	return r.core.HandOver(to, handOverReason)
}

// takeOver accepts the successor that a leader has named, without an election. Discovery still decides
// whether it can lead.
func (r *Replica) takeOver(successor zxid.ServerID) {
	r.handOverPending = true
	if successor != r.opt.Zab.Self {
		r.core.FollowSuccessor(successor)
		return
	}
	if r.diskFull && r.election.RoomElsewhere() {
		return
	}
	if r.core.Eligible() {
		r.core.Lead()
	}
}

// SetRoom reports whether the disk has space for another log segment. Without it the server gives up
// leadership and does not stand for election, unless too few others have space
// (rules foresee-a-full-disk, only-the-fit-stand). It can still write to the segment that it has reserved. Call
// SetRoom(false) again from time to time, because others may get space.
func (r *Replica) SetRoom(hasSpace bool) {
	r.diskFull = !hasSpace
	if r.diskFull && r.core.IsLeader() && r.election.RoomElsewhere() {
		r.stepDown("no room for the log")
	}
}

// stepDownIfDiskStuck gives up leadership if this server's disk holds the cluster up, and the others are a quorum without it
// (rule stuck-leader-steps-aside).
func (r *Replica) stepDownIfDiskStuck() {
	if r.core.HeldUpByDisk() && r.election.RoomElsewhere() {
		r.stepDown("this server's disk does not answer")
	}
}

// stepDown hands the leadership over. If no follower can take it, the servers elect a leader.
func (r *Replica) stepDown(reason string) {
	handedOver := r.core.HandOver(0, reason)
	if !handedOver {
		r.core.Leave(reason)
	}
}

// Retire leaves leadership to other servers, as long as they are a quorum without this one
// (rule drain-leaves-no-doubt). A leader hands over to the follower with the highest rank among those that are not
// stopping too. That is not always possible, and others may hand over to this server later, so the caller repeats the
// call.
func (r *Replica) Retire() {
	r.election.Retire()
	if !r.core.IsLeader() || !r.election.RoomElsewhere() {
		return
	}
	followers := r.core.Followers()
	slices.SortFunc(followers, func(a, b zab.FollowerStatus) int {
		return cmp.Or(cmp.Compare(b.Matched, a.Matched), cmp.Compare(b.Server, a.Server))
	})
	for _, f := range followers {
		if !r.election.Fit(f.Server) {
			continue
		}
		handedOver := r.core.HandOver(f.Server, "this server is stopping")
		if handedOver {
			return
		}
	}
}
