package zab

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
)

// This file tells the search which states are new. It describes a state from several views, each of which leaves out
// most of it, and always the numbers of servers, epochs and records. It knows no particular fault.

type view int

const (
	ofLink       view = iota // a leader, and one of its followers in detail
	ofFollowers              // a leader, and how far all its followers are
	ofLogs                   // what all servers have, compared with what is committed
	ofRivals                 // two servers that lead at the same time
	ofReads                  // how outdated a leader is, and what could confirm a read there
	ofDeviations             // two deviations that occurred in one leadership
	views                    // the number of views
)

// feature is the hash of what one view shows.
type feature uint64

func (f feature) with(value uint64) feature {
	f = (f ^ feature(value)) * 0x9e3779b97f4a7c15
	return f ^ f>>29 + 1
}

func (f feature) withFlags(flags ...bool) feature {
	var value uint64
	for _, flag := range flags {
		value <<= 1
		if flag {
			value++
		}
	}
	return f.with(value)
}

// withAll adds features whose order does not matter.
func (f feature) withAll(parts []feature) feature {
	slices.Sort(parts)
	for _, part := range parts {
		f = f.with(uint64(part))
	}
	return f
}

// leaderOf returns n if it leads, or the leader that it follows; nil for none.
func (w *cluster) leaderOf(n *node) *node {
	if number, _ := n.core.Leader(); n.core.Role() == Following {
		n = w.dialTarget(n, number)
	}
	if !n.core.IsLeader() {
		return nil
	}
	return n
}

// atOtherEnd returns the machine to which l leads.
func (w *cluster) atOtherEnd(l *link) *node {
	return cmp.Or(w.machineOf(directoryOf(l.incarnation)), w.server(l.peer))
}

// describeLeader reports the features of a leader and its followers.
func (w *cluster) describeLeader(n *node, report func(view, feature)) {
	c := n.core
	leader := w.leaderFeature(n)
	var buffer [serversMax]feature
	followers := buffer[:0]
	for _, l := range c.lead.links {
		follower := w.followerFeature(n, l)
		followers = append(followers, follower)
		report(ofLink, w.withDetails(leader.with(uint64(follower)), n, l))
	}
	report(ofFollowers, leader.withAll(followers))
	w.describeReads(n, report)
	w.describeRivals(n, report)
}

// describeReads reports what a leader has not heard of, and which requests are on their way to it.
func (w *cluster) describeReads(n *node, report func(view, feature)) {
	c := n.core
	leader := feature(c.phase).withFlags(c.lead.serving, len(c.lead.reads) > 0, w.highestCommit > c.committed,
		w.ledger.highestEpoch() > c.last.Epoch())
	isRequest := func(p packet) bool { return p.kind == carriesMessage && p.message.Kind == ReadRequest }
	for _, l := range c.lead.links {
		conn := w.connection(l.id)
		if conn == nil {
			continue
		}
		own, _ := conn.sides(n.id)
		report(ofReads, leader.withFlags(l.stage >= promised, c.members.votes(l.peer), own.closed, own.flow == flowing,
			slices.ContainsFunc(own.inbox, isRequest)))
	}
}

// leaderFeature says what a leader is doing, and whether a later leader has superseded it.
func (w *cluster) leaderFeature(n *node) feature {
	c := n.core
	superseded := slices.ContainsFunc(w.ledger.epochs, func(e ledgerEpoch) bool { return e.log.Zxid.Epoch() > c.last.Epoch() })
	return feature(c.phase).withFlags(c.lead.promised, c.lead.serving, c.last > c.committed, c.members.pending(),
		len(c.lead.reads) > 0, superseded, !c.has(w.ledger.committed.zxid()), !c.has(n.disk.log.zxid()))
}

// followerFeature says how far a follower is, and how its log differs from the leader's.
func (w *cluster) followerFeature(leader *node, l *link) feature {
	c, f := leader.core, w.atOtherEnd(l).core
	linked := f.follow.link != nil && f.follow.link.id == l.id
	return feature(l.stage).withFlags(linked, l.reply.Vote, !c.has(f.last), !f.has(c.last))
}

// withDetails adds what the follower itself is doing, and what holds the two servers up.
func (w *cluster) withDetails(f feature, leader *node, l *link) feature {
	follower := w.atOtherEnd(l)
	c, followerCore := leader.core, follower.core
	f = f.with(uint64(followerCore.phase))
	f = f.withFlags(followerCore.epoch == c.epoch, followerCore.accepted > c.accepted, followerCore.last > followerCore.committed, followerCore.committed > c.committed,
		followerCore.follow.link != nil && followerCore.follow.link.stage != connected, c.members.votes(l.peer), follower.diskPaused, leader.diskPaused)
	f = f.withFlags(l.reading)
	if conn := w.connection(l.id); conn != nil {
		f = f.with(uint64(conn.ends[0].flow)).withFlags(conn.ends[1].flow == flowing)
	}
	return f
}

// describeLogs reports how the logs of all servers differ from what is committed.
func (w *cluster) describeLogs(report func(view, feature)) {
	committed := w.ledger.committed
	var buffer [machinesMax]feature
	logs := buffer[:0]
	for i := range w.servers {
		n := &w.servers[i]
		log := n.disk.log
		logs = append(logs, feature(0).withFlags(log.includes(committed), committed.includes(log),
			log.zxid().Epoch() > committed.zxid().Epoch(), log.newestConfig().zxid() == committed.newestConfig().zxid(),
			n.core.CanPropose()))
	}
	report(ofLogs, feature(0).withAll(logs))
}

// describeRivals reports how far each other leader is, compared with n.
func (w *cluster) describeRivals(n *node, report func(view, feature)) {
	for i := range w.servers {
		rival := &w.servers[i]
		if rival == n || !rival.core.IsLeader() {
			continue
		}
		pair := []feature{w.rivalFeature(n, rival), w.rivalFeature(rival, n)}
		report(ofRivals, feature(0).withAll(pair))
	}
}

// rivalFeature says how far a leader is, and whether most servers could still follow it without having a later epoch or a
// longer log.
func (w *cluster) rivalFeature(n, rival *node) feature {
	c := n.core
	behind := 0
	for i := range w.shape.voters {
		if other := w.servers[i].core; other.accepted <= c.epoch && other.last <= c.last {
			behind++
		}
	}
	return feature(0).withFlags(c.epoch > rival.core.epoch, c.Established(), c.members.pending(), 2*behind > w.shape.voters,
		w.sharesNumber(n))
}

// describeDeviations reports the pairs of deviations that a leader has gone through.
func describeDeviations(seen deviation.Set, report func(view, feature)) {
	for first := seen; first != 0; first &= first - 1 {
		for second := first; second != 0; second &= second - 1 {
			report(ofDeviations, feature(first&-first|second&-second))
		}
	}
}
