package replica

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// This file handles deliberate changes of the leader: a called election, a leadership transfer (HandOver in some
// exported names), a full or stuck disk, and a server that is stopping. Transfers by priority are in priority.go.

const (
	electionReason = "an election was called"
	transferReason = "an operator chose another leader"
)

// CallElection starts an election. If this server has no leader, it stands for election. If there is a leader, that
// leader steps down. No acknowledged write is lost. CallElection returns false if this server cannot reach its leader.
func (r *Replica) CallElection() bool {
	switch r.core.Role() {
	case zab.Looking:
		r.election.CallElection()
	case zab.Leading:
		r.scheduleStepDownForElection()
	case zab.Following:
		if !r.core.Linked() {
			return false
		}
		r.core.SendToLeader(zab.Message{Kind: ElectionCall})
	}
	return true
}

// electionCall is an election that was requested, but for which the leader has not stepped down yet. A candidate's rank
// counts only the records on its disk, so the leader first lets the latest writes reach every disk. Usually a write is
// still in flight, because the client that called the election has just opened its session (rule highest-rank-first).
type electionCall struct {
	last     zxid.Zxid    // the leader's last record at the time of the call
	deadline clock.Millis // 0 if no election is called
}

// electionCallWaitMax is how long a called election waits for a slow disk. The leader serves its clients in that time.
const electionCallWaitMax clock.Millis = 500

func (r *Replica) scheduleStepDownForElection() {
	if r.electionCall.deadline == 0 {
		r.electionCall = electionCall{last: r.core.Last(), deadline: r.now + electionCallWaitMax}
	}
	r.maybeStepDownForElection()
}

// maybeStepDownForElection steps down if an election was called and the leader need not wait any longer for the voters'
// disks.
func (r *Replica) maybeStepDownForElection() {
	call := r.electionCall
	if call.deadline == 0 {
		return
	}
	if r.now >= call.deadline || r.isDurableOnSyncedVoters(call.last) {
		r.core.Leave(electionReason)
	}
}

// isDurableOnSyncedVoters reports whether a record is on the disks of this leader, and of all voters that keep up with it.
func (r *Replica) isDurableOnSyncedVoters(z zxid.Zxid) bool {
	for _, f := range r.core.Followers() {
		if f.Voter && f.UpToDate && f.Matched < z {
			return false
		}
	}
	return r.core.Durable() >= z
}

// TransferLeadership asks the leader to transfer its leadership to the given server. 0 means the most up-to-date follower. It
// returns false if this server has no leader, or if it is the leader and the chosen follower cannot take over.
func (r *Replica) TransferLeadership(to zxid.ServerID) bool {
	if r.core.Linked() {
		r.core.SendToLeader(zab.Message{Kind: HandOverCall, Seq: uint64(to)})
		return true
	}
	return r.core.HandOver(to, transferReason)
}

// followOrBecomeSuccessor acts on a leadership transfer: without an election, this server follows the successor that the leader has
// named, or tries to lead if it is the successor. Zab's discovery phase still decides whether the successor can lead.
func (r *Replica) followOrBecomeSuccessor(successor zxid.ServerID) {
	r.transferPending = true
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

// SetHasFreeSpace tells the replica whether the disk has free space for another log segment. Without that space, the server
// gives up leadership and does not stand for election, unless too few other servers have space
// (rules foresee-a-full-disk, only-the-fit-stand). It can still write to the segment that it has reserved. While the
// disk stays full, repeat SetHasFreeSpace(false) from time to time, because other servers may have gained space.
func (r *Replica) SetHasFreeSpace(hasSpace bool) {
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

// stepDown transfers the leadership to a follower. If no follower can take it, the servers elect a leader.
func (r *Replica) stepDown(reason string) {
	transferred := r.core.HandOver(0, reason)
	if !transferred {
		r.core.Leave(reason)
	}
}

// AvoidLeadership prepares this server to stop: it avoids being the leader, as long as the other servers are a quorum without it
// (rule drain-leaves-no-doubt). A leader transfers its leadership to the follower with the most records, among those
// that are not stopping too. The caller must repeat the call, because a transfer is not always possible, and another
// server may transfer the leadership to this one later.
func (r *Replica) AvoidLeadership() {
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
		transferred := r.core.HandOver(f.Server, "this server is stopping")
		if transferred {
			return
		}
	}
}
