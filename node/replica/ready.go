package replica

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Ready returns the outputs since the last call.
func (r *Replica) Ready() Ready {
	r.resumeOutbox()
	r.forwardToLeader()
	r.proposeWaiting()
	r.exchangeWithElection()
	r.pauseOutboxIfNotServing()
	r.endBatch()
	out := r.out
	r.out = Ready{}
	out.ReadIndex = r.takeAppliedReadRound()
	out.Apply = len(r.backlog.records) > 0
	return out
}

// exchangeWithElection passes updates between broadcast and election until neither has any.
func (r *Replica) exchangeWithElection() {
	for {
		fromBroadcast := r.core.Ready()
		r.mergeReady(&fromBroadcast)
		r.handleEvents(fromBroadcast.Events)
		r.updateElectionState()
		r.election.SetLocal(r.local)

		fromElection := r.election.Ready()
		appendIfAny(&r.out.Election, fromElection.Send)
		switch {
		case fromElection.Suggestion != nil:
			r.applyElectionResult(fromElection.Suggestion)
		case r.hasHighLatency(fromElection.Expected):
			r.core.Expect(fromElection.Expected)
		case r.transferPending:
			r.transferPending = false
		default:
			return
		}
	}
}

// applyElectionResult makes the broadcast lead or follow, as the election suggests.
func (r *Replica) applyElectionResult(s *election.Suggestion) {
	r.out.Advice = append(r.out.Advice, *s)
	if s.Lead {
		r.core.Lead()
		return
	}
	r.core.Leave(s.Reason) // in case this server is trying to lead
	r.core.Follow(s.Follow)
}

// mergeReady adds the broadcast's outputs to the replica's.
func (r *Replica) mergeReady(fromBroadcast *zab.Ready) {
	out := &r.out.Ready
	appendIfAny(&out.Persist, fromBroadcast.Persist)
	appendIfAny(&out.Send, fromBroadcast.Send)
	appendIfAny(&out.Close, fromBroadcast.Close)
	appendIfAny(&out.ReadLog, fromBroadcast.ReadLog)
	appendIfAny(&out.SendSnapshot, fromBroadcast.SendSnapshot)
	appendIfAny(&out.Events, fromBroadcast.Events)
	if fromBroadcast.Dial != 0 {
		out.Dial = fromBroadcast.Dial
	}
	if len(fromBroadcast.Deliver) > 0 {
		r.backlog.add(fromBroadcast.Deliver)
		r.updateCoreBacklog()
	}
	for _, g := range fromBroadcast.Grants {
		r.storeReadIndexGrant(g)
	}
}

// appendIfAny appends to a list. Most outputs of a step are empty, and append would still call the runtime to copy them.
func appendIfAny[T any](list *[]T, more []T) {
	if len(more) > 0 {
		*list = append(*list, more...)
	}
}

// handleEvents tells the election and session expiry about the broadcast's events.
func (r *Replica) handleEvents(events []zab.Event) {
	for _, e := range events {
		switch e.Kind {
		case zab.LeaderFailed:
			r.election.LeaderFailed()
		case zab.Established:
			r.election.LeaderEstablished()
			r.serversChanged = true
		case zab.FollowFailed:
			r.election.FollowFailed(e.Server)
		case zab.BecameLooking:
			r.expiry = nil
			r.forward = nil
			r.grants = nil
			r.order = proposalQueue{}
			r.comparison = digestComparison{}
			r.electionCall = electionCall{}
			r.serversChanged = true
		case zab.SyncStarted, zab.BecameFollowing, zab.BecameLeading, zab.EpochChosen, zab.HistoryAdopted,
			zab.LinkRefused, zab.RenewalStarted, zab.TableDiffers, zab.TableFollowed:
		case zab.MembersProposed:
			r.serversChanged = true
		case zab.MembersChanged:
			r.serversChanged = true
			r.reaper.membersChanged = true
		case zab.LeadershipOffered:
			r.election.LeaderLeft(e.Epoch)
			r.noteLeadershipOffered(e.Server)
			r.followOrBecomeSuccessor(e.Server)
		case zab.ServingStarted:
			if e.Server != 0 {
				r.election.Followed(e.Server)
			}
		}
	}
}

// updateElectionState updates what the election must know about this server.
func (r *Replica) updateElectionState() {
	local := &r.local
	local.Role = electionRole(r.core)
	local.Last = r.core.Durable()
	local.Leader, local.LeaderEpoch = r.core.Leader()
	local.Established = r.core.Established()
	local.Live = r.core.Role() != zab.Looking
	local.Blank = r.core.Blank()
	local.Eligible = r.core.Eligible()
	local.Full = r.diskFull || r.core.Stuck()
	local.Closed = r.opt.Omits != nil && r.opt.Omits()
	if r.serversChanged {
		r.serversChanged = false
		local.Electorates = r.core.Electorates()
		local.Peers = r.heartbeatRecipients()
		r.prunePreferredLeaders()
	}
}

func electionRole(c *zab.Core) election.Role {
	switch c.Role() {
	case zab.Looking:
		return election.Looking
	case zab.Leading:
		return election.Leading
	case zab.Following:
		if !c.Voter() {
			return election.Observing
		}
		return election.Following
	}
	return election.Looking
}

// SetGuests names the guests: servers that are not members, but get this server's heartbeats, so that they can find and
// follow the leader without a vote. The caller takes them from package roster, which limits their number.
func (r *Replica) SetGuests(guests []zxid.ServerID) {
	r.guests = guests
	r.serversChanged = true
}

// heartbeatRecipients returns the servers that get this one's heartbeats: guests and the members of every configuration in
// force, or those of the node table if there is no configuration yet.
func (r *Replica) heartbeatRecipients() []zxid.ServerID {
	ids := slices.Clone(r.guests)
	inForce := r.core.InForce()
	if len(inForce) == 0 {
		inForce = append(inForce, &zab.Configuration{Members: r.opt.Zab.Table})
	}
	for _, cfg := range inForce {
		for i := range cfg.Members {
			ids = append(ids, cfg.Members[i].ID)
		}
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id zxid.ServerID) bool { return id == r.opt.Zab.Self })
}
