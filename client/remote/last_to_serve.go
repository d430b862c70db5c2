package remote

import (
	"context"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/remedy"
	"github.com/zabkeeper/zabkeeper/wire"
)

// lastToServe returns one of the leaving servers that serves clients, if the members that stay serve none because of an
// omission (rule one-server-keeps-serving). Otherwise it returns 0.
//
// A member's own reply counts first. The leader's word, which a heartbeat has brought, covers the members that cannot be
// reached from here. A member about which nothing is known is assumed to serve.
func lastToServe(members []wire.EnsembleServer, replies []*wire.ServerStatus, leaving ...uint32) (last uint32) {
	omitted := false
	for i := range members {
		serves, omits := serviceOf(&members[i], replies)
		switch leaves := slices.Contains(leaving, members[i].Number); {
		case leaves && serves:
			last = members[i].Number
		case serves:
			return 0
		case !leaves:
			omitted = omitted || omits
		}
	}
	if !omitted {
		return 0
	}
	return last
}

func serviceOf(member *wire.EnsembleServer, replies []*wire.ServerStatus) (serves, omits bool) {
	if i := slices.IndexFunc(replies, func(s *wire.ServerStatus) bool { return s.Number == member.Number }); i >= 0 {
		return replies[i].Serving, replies[i].Omits
	}
	for _, leader := range replies {
		if verdict := leader.Margin.Of(member.Number); verdict != nil {
			return !verdict.Omits && inService(&Self{ServerStatus: *leader}, member), verdict.Omits
		}
	}
	return true, false
}

// keepOneServing returns an error if clients would have no server left without these members.
func (ms *Membership) keepOneServing(ctx context.Context, contact *Self, leaving ...uint32) error {
	members := contact.Ensemble()
	replies := []*wire.ServerStatus{&contact.ServerStatus}
	for _, answer := range ms.promptAnswers(ctx, contact, members) {
		replies = append(replies, &answer.ServerStatus)
	}
	if last := lastToServe(members, replies, leaving...); last != 0 {
		return fmt.Errorf("server %d must stay: %s", ms.shown(last), remedy.LastToServe)
	}
	return nil
}

// vetoLastToServe turns the leader's yes into a no if the servers' own replies show an omission of which it has not heard.
func (check *StopCheck) vetoLastToServe(verdict *wire.StopVerdict) {
	replies := []*wire.ServerStatus{&check.rollCall.ServerStatus}
	for i := range check.Servers {
		if s := &check.Servers[i]; s.Self != nil && s.Self.Cluster == check.rollCall.Cluster {
			replies = append(replies, &s.Self.ServerStatus)
		}
	}
	if verdict.MayStop && lastToServe(check.rollCall.Ensemble(), replies, verdict.Number) != 0 {
		verdict.MayStop, verdict.Why = false, remedy.LastToServe
	}
}
