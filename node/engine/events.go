package engine

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/zab"
)

// logAndHandleEvents logs the decisions of election and broadcast, and acts on them.
func (e *Engine) logAndHandleEvents(rd *replica.Ready) {
	for i := range rd.Advice {
		e.why = rd.Advice[i].Reason
		e.logElectionResult(&rd.Advice[i])
	}
	for i := range rd.Events {
		e.logZabEvent(&rd.Events[i])
		e.handleZabEvent(&rd.Events[i])
	}
	// A server that tries to lead can learn of a newer configuration from its followers. No record or event announces
	// that, so compare the configurations.
	learned := e.replica.Core().Configuration() != e.members.committed
	if learned || slices.ContainsFunc(rd.Persist, truncatesLog) {
		e.refreshPeers()
	}
}

// truncatesLog reports whether an operation removes records from the end of the log, and so perhaps an uncommitted
// configuration. Installing a snapshot does that too, but already causes the event MembersChanged.
func truncatesLog(op zab.PersistOp) bool {
	return op.Kind == zab.PersistTruncate
}

// handleZabEvent keeps the statistics, and tells the transport about members.
func (e *Engine) handleZabEvent(event *zab.Event) {
	switch event.Kind {
	case zab.BecameLooking:
		e.why = event.Detail
		e.Counters.Elections.Add(1)
		e.Counters.LeadsSince.Store(0)
		if e.lookingSince == 0 {
			e.lookingSince = e.host.Now()
		}
	case zab.BecameFollowing:
		e.followingSince = e.host.Now()
		e.receivedBeforeFollowing = e.Counters.Received.Load()
	case zab.ServingStarted:
		e.observeCatchUpTime()
		e.updateReplacedStatus()
		e.observeElectionTime()
		if e.replica.Core().IsLeader() {
			e.Counters.LeadsSince.Store(int64(e.host.Now()))
		}
	case zab.SyncStarted:
		if event.Snapshot {
			e.Counters.Snaps.Add(1)
		} else {
			e.Counters.Diffs.Add(1)
		}
	case zab.MembersProposed:
		e.refreshPeers()
	case zab.MembersChanged:
		e.updateOwnMembership()
		e.refreshPeers()
		if e.opt.OnMembers != nil {
			e.opt.OnMembers()
		}
	default: // nothing else
	}
}

// observeElectionTime measures how long the search for a leader took.
func (e *Engine) observeElectionTime() {
	if e.lookingSince == 0 {
		return
	}
	took := e.host.Now() - e.lookingSince
	e.lookingSince = 0
	e.Counters.Looking.Observe(took)
	if e.replica.Core().IsLeader() {
		e.Counters.LookingToLead.Observe(took)
	}
}

// observeCatchUpTime measures how long this server took to catch up with its leader.
func (e *Engine) observeCatchUpTime() {
	core := e.replica.Core()
	if core.IsLeader() || e.followingSince == 0 {
		return
	}
	meter := &e.Counters.FollowerSync
	if !core.Voter() {
		meter = &e.Counters.ObserverSync
	}
	meter.Observe(e.host.Now() - e.followingSince)
	e.followingSince = 0
}
