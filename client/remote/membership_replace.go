package remote

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Replace makes the named server take the place of the member that has the same number, and waits until it votes. It changes
// nothing if that has happened already. It returns the server's number and client address.
func (ms *Membership) Replace(ctx context.Context, name string) (number uint32, address string, err error) {
	running, err := ms.anyServer(ctx)
	if err != nil {
		return 0, "", err
	}
	if address, err = ms.successorAddress(ctx, running, name); err != nil {
		return 0, "", err
	}
	number, err = ms.replaceAt(ctx, running, address)
	return number, address, err
}

// successorAddress returns the client address that the argument names. A number stands for the member's address. The
// cluster may have heard of another one, but any server can claim a number, so only the operator can vouch for that.
func (ms *Membership) successorAddress(ctx context.Context, running *Self, name string) (string, error) {
	if !isNumber(name) {
		return name, nil
	}
	members := running.Ensemble()
	i := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return ms.isNamed(m.Number, name) })
	if i < 0 {
		return "", fmt.Errorf("no member has the number %s; see 'zabkeeper node list'", name)
	}
	address := ms.Asker.addressOf(&members[i])
	if self, err := ms.Asker.Self(ctx, address); err != nil || self.Number != members[i].Number {
		return "", fmt.Errorf("server %s does not answer at its present address, %s; start it there, "+
			"or name the new server by its own client address, as HOST:PORT", name, address)
	}
	return address, nil
}

func (ms *Membership) replaceAt(ctx context.Context, running *Self, address string) (uint32, error) {
	members := running.Ensemble()
	if len(members) == 0 {
		return 0, fmt.Errorf("%s does not know the members; name a running member with --server", running.Address)
	}
	if len(running.Elsewhere) > 0 && running.Leader == 0 {
		return 0, fmt.Errorf("%s runs at a new address, and has no leader; if it is a copy, start the other copies instead; "+
			"if it has moved, name only members that have not with --server", running.Address)
	}
	// Ask the leader first, and the new server second. If the leader counts the member's vote, and the new server is
	// still empty after that, the vote can only have come from the old server, which must therefore still be running.
	leader := ms.askLeader(ctx, running)
	successor, err := ms.Asker.Self(ctx, address)
	if err != nil {
		return 0, fmt.Errorf("the new server does not answer; start it first, or try again if it is still starting: %w", err)
	}
	i := slices.IndexFunc(members, func(m wire.EnsembleServer) bool { return m.Number == successor.Number })
	if i < 0 {
		return 0, fmt.Errorf("the server at %s has the number %d, which no member has; start it with the number of the lost member, "+
			"or add it with 'zabkeeper node add'", address, successor.Number)
	}
	member := &members[i]
	if successor.Cluster != "" && successor.Cluster != running.Cluster {
		return 0, fmt.Errorf("the server at %s belongs to another cluster; check the address. "+
			"Only if that cluster does not need it any more, stop that server, move its data aside, and start it again", address)
	}
	if !successor.Serving { // this comes before the advice to stop the old server
		if err := ms.keepOneServing(ctx, running, member.Number); err != nil {
			return 0, err
		}
	}
	if successor.Cluster == "" && inService(leader, member) {
		return 0, ms.stillRuns(member)
	}
	line, err := memberLine(successor)
	if err != nil {
		return 0, fmt.Errorf("%s: %w", address, err)
	}
	line.Observer = member.Observer
	if !ms.addressLeadsTo(ctx, member, &line, successor) {
		if ms.runsElsewhere(ctx, running, member, successor) {
			return 0, ms.stillRuns(member)
		}
		change := client.Reconfig{Joining: []string{line.Line()}, IfConfig: client.AnyConfig}
		// Do not contact the lost member: its host may not even refuse connections, so the attempt would have to time
		// out.
		others := slices.Delete(slices.Clone(members), i, i+1)
		_, err := ms.reconfigure(ctx, running, others, change, func(now []wire.EnsembleServer) bool {
			return slices.ContainsFunc(now, func(s wire.EnsembleServer) bool { return s.Line() == line.Line() })
		})
		if err != nil {
			return 0, explainFormerAddresses(err, running)
		}
	}
	return member.Number, ms.awaitService(ctx, address, member)
}

func (ms *Membership) stillRuns(member *wire.EnsembleServer) error {
	return fmt.Errorf("server %d still runs at %s; stop it first", ms.shown(member.Number), member.Host)
}

// runsElsewhere reports whether the old member still replies at its address, and is a different server from its
// successor.
func (ms *Membership) runsElsewhere(ctx context.Context, contact *Self, member *wire.EnsembleServer, successor *Self) bool {
	answer := ms.Asker.Member(ctx, contact, member.Number)
	return answer != nil && answer.Row != successor.Row
}

// addressLeadsTo reports whether the member's address already reaches its successor. The argument 'line' is the
// successor's own server line. That line and the member's may name the same host in different ways.
func (ms *Membership) addressLeadsTo(ctx context.Context, member, line *wire.EnsembleServer, successor *Self) bool {
	if member.ElectionPort != line.ElectionPort || member.QuorumPort != line.QuorumPort || member.ClientPort != line.ClientPort {
		return false
	}
	if line.SecurePort != 0 && !memberlist.SameSecurePort(member, line) {
		return false
	}
	if memberlist.SameHost(member.Host, line.Host) {
		return !memberlist.HasOwnClientHost(member) || memberlist.SameClientAddress(member, line)
	}
	byMemberHost := wire.EnsembleServer{Host: member.Host, ClientPort: member.ClientPort, SecurePort: member.SecurePort}
	answer, err := ms.Asker.Self(ctx, ms.Asker.addressOf(&byMemberHost))
	return err == nil && answer.Row == successor.Row && answer.Cluster == successor.Cluster
}

// awaitService waits until the server at address is up to date, and the leader counts it as healthy.
func (ms *Membership) awaitService(ctx context.Context, address string, member *wire.EnsembleServer) error {
	explained := false
	for {
		self, err := ms.awaitUpToDate(ctx, address, member.Number, nil)
		if err != nil {
			return err
		}
		leader := ms.askLeader(ctx, self)
		if inService(leader, member) {
			return nil
		}
		if leader == nil && !explained {
			explained = true
			_, _ = fmt.Fprintf(ms.Progress, "server %d has all data; waiting for its leader, server %d, which does not answer at its address; "+
				"if that server has moved too, run 'zabkeeper node replace' for it\n", member.Number, self.Leader)
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("server %d at %s has the data, but the leader does not count on it yet; see 'zabkeeper status'",
				member.Number, address)
		case <-time.After(pollEvery):
		}
	}
}

// askLeader returns the status of the given server's leader, or nil if there is no leader or it does not reply.
func (ms *Membership) askLeader(ctx context.Context, self *Self) *Self {
	if self.Leader == self.Number {
		return self
	}
	return ms.Asker.Member(ctx, self, self.Leader, ms.Servers...)
}

// inService reports whether the leader regards a member as working. That is the case if the member is the leader
// itself, or if it is in sync and the leader has no doubt about its vote. If the leader is nil, the result is false.
func inService(leader *Self, member *wire.EnsembleServer) bool {
	if leader == nil {
		return false
	}
	if leader.Number == member.Number {
		return true
	}
	if verdict := leader.Margin.Of(member.Number); verdict != nil && verdict.Doubt != "" {
		return false
	}
	return slices.ContainsFunc(leader.Followers, func(f wire.FollowerStatus) bool { return f.Number == member.Number && f.UpToDate })
}
