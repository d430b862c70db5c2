// Package nodetable decides which change of the members an edited node table asks for, and when the leader may make
// that change (design note "Members follow the node table"). This is policy, and not part of the protocol: the result
// is an ordinary change of members, which the broadcast checks and orders like one that an operator has asked for.
//
// Contract. The package is pure and has no state. The caller describes a Situation, and performs the resulting Step.
package nodetable

import (
	"cmp"
	"slices"

	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Row is a server in a node table or in a configuration. Lists of rows are in ascending order of their numbers.
type Row struct {
	ID      zxid.ServerID
	Voter   bool
	Vote    quorum.Vote
	Address string
}

// Table is the node table that a server runs with.
type Table struct {
	Rows []Row
	// Hash identifies the table; 0 if the server has none.
	Hash uint64
	// Incomplete is set if the table lacks this server's own address.
	Incomplete bool
	// WrittenFor lists the members at the time when the server read the table's file. It is set only if the server
	// rewrites that file whenever the members change.
	WrittenFor []Row
}

// Server is what a leader knows about itself or a follower.
type Server struct {
	ID    zxid.ServerID
	Table uint64 // the hash of its node table
	// Votes is set if the configuration counts the votes of this server's present data directory.
	Votes    bool
	UpToDate bool
}

// Situation is everything on which the decisions depend.
type Situation struct {
	Self  zxid.ServerID
	Table Table

	// Members are the members of the committed configuration. Their addresses include any parts, such as a client port,
	// that they have since reported for themselves.
	Members []Row
	// Completed is set if one of those addresses is more complete than the one in the configuration.
	Completed bool
	// Follows is the hash of the node table that caused the last change of the members. It is 0 if that is unknown.
	Follows uint64
	// Unchanged is set if the members have not changed since the cluster was bootstrapped.
	Unchanged bool
	// Unlisted are the members that may have joined by command, because the table with the hash Follows is not known
	// to list them.
	Unlisted []zxid.ServerID

	// Connected are the leader and its followers; empty on other servers.
	Connected []Server

	// SameAddress compares addresses that may be spelled differently; nil compares their text.
	SameAddress func(a, b string) bool
}

func (s *Situation) sameAddress(a, b *Row) bool {
	return a.Address == b.Address || s.SameAddress != nil && s.SameAddress(a.Address, b.Address)
}

// Action is what a leader should do.
type Action uint8

const (
	// Wait changes nothing.
	Wait Action = iota
	// Follow makes Step.Rows the members, and records that they match the leader's table.
	Follow
	// Readdress gives the members the addresses in Step.Rows.
	Readdress
	// Yield transfers leadership to one of Step.Successors.
	Yield
)

// Step is the result of Next.
type Step struct {
	Action     Action
	Rows       []Row
	Successors []zxid.ServerID
}

// Next returns what a leader should do now. A table takes effect only if a quorum of the present voters, and a quorum
// of the new voters, run with it (rule quorum-of-tables).
func (s *Situation) Next() Step {
	if !s.wantsChange() || !s.quorumHas(s.Table.Hash) {
		return s.withoutChange()
	}
	wanted := s.Wanted()
	if len(s.awaited(wanted)) > 0 {
		return s.giveFirstAddress(wanted)
	}
	if !s.newQuorumHasTable(wanted) {
		return Step{}
	}
	return Step{Action: Follow, Rows: wanted}
}

// withoutChange is Next for a leader whose own table changes nothing.
func (s *Situation) withoutChange() Step {
	// A server's client port may be only in its own file, and that server may have been down when the members changed.
	if s.Completed {
		return Step{Action: Readdress, Rows: s.Members}
	}
	// If a quorum runs with another edited table, transfer leadership to one of those servers. That table may remove
	// this leader. The leader could then never be restarted with that table, so it could not make the change itself
	// (rule yield-to-the-table).
	var successors []zxid.ServerID
	for _, other := range s.Connected {
		edited := other.Table != 0 && other.Table != s.Follows && other.Table != s.Table.Hash
		if edited && s.quorumHas(other.Table) {
			successors = append(successors, other.ID)
		}
	}
	if len(successors) == 0 {
		return Step{}
	}
	return Step{Action: Yield, Successors: successors}
}

// giveFirstAddress handles a single server that bootstrapped its cluster without a node table, and so has no address in
// the configuration. It gives that server the address from its present table. Until the server has an address, neither
// a table nor a command can add another server.
func (s *Situation) giveFirstAddress(wanted []Row) Step {
	if len(s.Members) != 1 || s.Members[0].Address != "" {
		return Step{}
	}
	own := find(wanted, s.Self)
	if own == nil || own.Address == "" {
		return Step{}
	}
	only := s.Members[0]
	only.Address = own.Address
	return Step{Action: Readdress, Rows: []Row{only}}
}

// wantsChange reports whether this server has a table that the members have not been changed to match yet
// (rule tables-ask-once).
func (s *Situation) wantsChange() bool {
	if s.Table.Hash == 0 || s.Table.Incomplete {
		return false
	}
	return s.Table.Hash != s.Follows && !s.outdated()
}

// outdated reports whether the members have changed since this server read its table. The table's file has then been
// rewritten, so the table in memory is out of date.
func (s *Situation) outdated() bool {
	if s.Table.WrittenFor == nil {
		return false
	}
	return !slices.EqualFunc(s.Table.WrittenFor, s.Members, func(then, now Row) bool {
		// A standalone server's first address comes from its table, which still has to add the other servers.
		moved := then.Address != "" && !s.sameAddress(&then, &now)
		return then.ID == now.ID && then.Voter == now.Voter && !moved
	})
}

// quorumHas reports whether a quorum of the present voters runs with a table.
func (s *Situation) quorumHas(table uint64) bool {
	return isQuorum(s.Members, func(id zxid.ServerID) bool {
		server := s.server(id)
		return server.Table == table && server.Votes
	})
}

// newQuorumHasTable reports whether a quorum of the wanted voters runs with this server's table. A server that becomes a
// voter gets its vote with the change. A member that has joined by command needs no table, because without one it cannot
// undo the change.
func (s *Situation) newQuorumHasTable(wanted []Row) bool {
	return isQuorum(wanted, func(id zxid.ServerID) bool {
		server := s.server(id)
		willVote := server.Votes || !s.isVoter(id)
		if server.Table == 0 && server.Votes && find(s.Table.Rows, id) == nil {
			return true
		}
		return server.Table == s.Table.Hash && willVote
	})
}

// Wanted returns the members that the node table asks for. Unlisted members stay. If an earlier release has changed the
// members since the cluster was bootstrapped, it is not known which table they match. In that case the table can only
// add servers or change their addresses.
func (s *Situation) Wanted() []Row {
	wanted := slices.Clone(s.Table.Rows)
	for _, id := range s.Unlisted {
		if i, listed := slices.BinarySearchFunc(wanted, id, compareID); !listed {
			wanted = slices.Insert(wanted, i, *find(s.Members, id))
		}
	}
	if s.Follows != 0 || s.Unchanged || len(s.Members) == 1 {
		return wanted
	}
	for _, member := range s.Members {
		i, listed := slices.BinarySearchFunc(wanted, member.ID, compareID)
		if !listed {
			wanted = slices.Insert(wanted, i, member)
			continue
		}
		// An address includes the server's role. So if the table gives the member another role, the member keeps its
		// old address along with its old role.
		if member.Voter == wanted[i].Voter {
			member.Address = wanted[i].Address
		}
		wanted[i] = member
	}
	return wanted
}

// awaited returns the voters that the change has to wait for: it waits for each voter that is new or has another
// address, until that voter is up to date and runs with this server's table. Without this wait, an address that is
// wrong in all tables would cost the cluster a vote (rule new-rows-at-hand).
//
// A table with groups also waits for each voter that lacks a row and a group, because such voters would count as one more group.
func (s *Situation) awaited(wanted []Row) (ids []zxid.ServerID) {
	hasGroups := slices.ContainsFunc(s.Table.Rows, func(r Row) bool { return r.Voter && r.Vote.Group != 0 })
	for _, row := range wanted {
		if hasGroups && row.Voter && row.Vote.Group == 0 && find(s.Table.Rows, row.ID) == nil {
			ids = append(ids, row.ID)
			continue
		}
		if !row.Voter || row.ID == s.Self {
			continue
		}
		if s.isVoter(row.ID) && s.sameAddress(find(s.Members, row.ID), &row) {
			continue
		}
		if server := s.server(row.ID); !server.UpToDate || server.Table != s.Table.Hash {
			ids = append(ids, row.ID)
		}
	}
	return ids
}

// Request is a change of the members that a node table asks for, and what it waits for; see zab.TableRequest.
type Request struct {
	Adds, Removes, Changes []zxid.ServerID
	Elsewhere, Awaits      []zxid.ServerID
	TooFew                 bool
}

// Request returns the change that this server's node table asks for, or nil if it asks for none.
func (s *Situation) Request() *Request {
	if !s.wantsChange() {
		return nil
	}
	wanted := s.Wanted()
	r := s.differences(wanted)
	if len(r.Adds)+len(r.Changes)+len(r.Removes) == 0 {
		return nil
	}
	r.TooFew = !isQuorum(s.Members, func(id zxid.ServerID) bool { return !slices.Contains(r.Removes, id) })
	if len(s.Connected) == 0 {
		return r // only a leader knows more
	}
	if !s.quorumHas(s.Table.Hash) {
		for _, member := range s.Members {
			if member.Voter && s.server(member.ID).Table != s.Table.Hash {
				r.Elsewhere = append(r.Elsewhere, member.ID)
			}
		}
	}
	r.Awaits = s.awaited(wanted)
	return r
}

func (s *Situation) differences(wanted []Row) *Request {
	r := &Request{}
	for _, row := range wanted {
		member := find(s.Members, row.ID)
		switch {
		case member == nil:
			r.Adds = append(r.Adds, row.ID)
		case member.Voter != row.Voter, !member.Vote.Equal(row.Vote), !s.sameAddress(member, &row):
			r.Changes = append(r.Changes, row.ID)
		}
	}
	for _, member := range s.Members {
		if find(wanted, member.ID) == nil {
			r.Removes = append(r.Removes, member.ID)
		}
	}
	return r
}

// server returns what the leader knows about a server, which is only its number if it is not connected.
func (s *Situation) server(id zxid.ServerID) Server {
	for _, server := range s.Connected {
		if server.ID == id {
			return server
		}
	}
	return Server{ID: id}
}

func (s *Situation) isVoter(id zxid.ServerID) bool {
	member := find(s.Members, id)
	return member != nil && member.Voter
}

func compareID(row Row, id zxid.ServerID) int { return cmp.Compare(row.ID, id) }

// find returns the row of a server, or nil.
func find(rows []Row, id zxid.ServerID) *Row {
	for i := range rows {
		if rows[i].ID == id {
			return &rows[i]
		}
	}
	return nil
}

// isQuorum reports whether the voters for which the function 'has' returns true are a quorum.
func isQuorum(rows []Row, has func(zxid.ServerID) bool) bool {
	var count quorum.Count
	for _, row := range rows {
		if row.Voter {
			count.Add(row.Vote, has(row.ID))
		}
	}
	return count.Quorum()
}
