package remote

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
)

// WithLeader adds the leader to the rows if the node table lacks it. That happens if the leader was added with a
// command, such as 'zabkeeper node add'.
func (a Asker) WithLeader(ctx context.Context, rows, table []diagnosis.Server) []diagnosis.Server {
	followed := diagnosis.Followed(rows)
	if diagnosis.Leader(rows) != nil || followed == 0 || slices.ContainsFunc(table, func(s diagnosis.Server) bool { return s.ID == followed }) {
		return rows
	}
	for _, member := range a.WithOthers(ctx, rows) {
		if member.ID == followed && !member.OutOfReach {
			return append(rows, member)
		}
	}
	return rows
}

// LeaderOutOfReach returns the number of a leader that is known only from its followers, and whose client address is
// valid only on the leader's own machine. It returns 0 if there is no such leader.
func LeaderOutOfReach(servers []diagnosis.Server) uint32 {
	if diagnosis.Leader(servers) != nil {
		return 0
	}
	for _, s := range servers {
		if !s.Role.Follows() || s.Self == nil {
			continue
		}
		members := (&Self{ServerStatus: s.Self.ServerStatus, Address: s.Address}).Ensemble()
		for _, m := range members {
			if m.Number == s.Self.Leader && m.OnlyLocal(members) {
				return m.Number
			}
		}
	}
	return 0
}

// Outage returns why the cluster does not work, or nil.
func Outage(servers []diagnosis.Server) error {
	if !diagnosis.AnyAnswered(servers) {
		return &NoServerError{errors.New("no server answers")}
	}
	serves := func(s diagnosis.Server) bool { return s.Role.Leads() || s.Role.Follows() }
	if !slices.ContainsFunc(servers, serves) && slices.ContainsFunc(servers, func(s diagnosis.Server) bool { return s.Omits() }) {
		return errors.New("no server serves clients, because the settings omit required logins or access rules")
	}
	if leader := diagnosis.Leader(servers); leader != nil {
		if leader.Self != nil && leader.Self.WritesWait {
			return errors.New("the leader cannot commit")
		}
		return nil
	}
	if slices.ContainsFunc(servers, func(s diagnosis.Server) bool { return s.AwaitsVoters() }) {
		return errors.New("the restored cluster waits for its other voters")
	}
	if leader := diagnosis.UnreachedLeader(servers); leader != nil {
		return fmt.Errorf("server %d leads, but cannot be reached from here", serverzero.Shown(leader.ID, diagnosis.HasZero(servers)))
	}
	if !slices.ContainsFunc(servers, func(s diagnosis.Server) bool { return s.Role != role.Follower || !s.IsZooKeeper() }) {
		return errors.New("a ZooKeeper here follows a server that is not in this list; name all servers of its ensemble")
	}
	return errors.New("no server leads; a majority must be up and reach each other")
}

// WithMembers adds the other members of the cluster to the given servers. The argument 'table' is the node table of this
// machine's server, or nil. The table supplies the other members if that server cannot name them, because it is down or
// has not been in a cluster yet.
func (a Asker) WithMembers(ctx context.Context, servers, table []diagnosis.Server) []diagnosis.Server {
	own := &servers[0]
	knowsMembers := own.Self != nil && len(own.Self.Members) > 0
	// A server that has a leader but lists no members is not the server that the table describes.
	hasLeader := own.Role.Leads() || own.Role.Follows()
	if len(table) > 1 && !knowsMembers && !hasLeader {
		var others []diagnosis.Server
		for _, row := range table {
			if row.ID == own.ID || SameAddress(ctx, row.Address, own.Address) {
				own.ID = row.ID
			} else {
				others = append(others, row)
			}
		}
		servers = append(servers, a.Servers(ctx, others)...)
	}
	return slices.DeleteFunc(a.WithOthers(ctx, servers), func(s diagnosis.Server) bool { return s.OutOfReach })
}
