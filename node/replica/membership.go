package replica

import (
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Reconfig says which changes of the membership clients may make.
type Reconfig struct {
	Enabled bool
	// Address is that of a server without a node table; empty for others. The log has it only if there are other members.
	Address string
	// VotersMin is the number of voters that must remain, at least 1.
	VotersMin int
}

// SetGuests names the servers that get this one's heartbeats although they are no members, so that they can find and follow
// the leader without a vote. The roster knows them, and limits them.
func (r *Replica) SetGuests(guests []zxid.ServerID) { r.guests, r.stale = guests, true }

// peers returns the servers that get this one's heartbeats: guests and the members of every configuration in
// force, or those of the node table if there is no configuration yet.
func (r *Replica) peers() []zxid.ServerID {
	ids := slices.Clone(r.guests)
	force := r.core.InForce()
	if len(force) == 0 {
		force = append(force, &zab.Configuration{Members: r.opt.Zab.Table})
	}
	for _, cfg := range force {
		for i := range cfg.Members {
			ids = append(ids, cfg.Members[i].ID)
		}
	}
	slices.Sort(ids)
	return slices.DeleteFunc(slices.Compact(ids), func(id zxid.ServerID) bool { return id == r.opt.Zab.Self })
}

// CallElection starts an election. A server without a leader stands; otherwise the leader steps down. No
// acknowledged write is lost. It returns false if this server cannot reach its leader.
func (r *Replica) CallElection() bool {
	switch r.core.Role() {
	case zab.Looking:
		r.election.CallElection()
	case zab.Leading:
		r.core.Leave("an election was called")
	case zab.Following:
		if !r.core.Linked() {
			return false
		}
		r.core.SendToLeader(zab.Message{Kind: ElectionCall})
	}
	return true
}

// SetRoom reports whether the disk has room for another log segment. Without room the server gives up
// leadership and does not stand for election, unless too few others have room
// (rules foresee-a-full-disk, only-the-fit-stand). It can still write to the segment that it has reserved. Call
// SetRoom(false) again from time to time, because others may get room.
func (r *Replica) SetRoom(room bool) {
	r.noRoom = !room
	if !room && r.core.Role() == zab.Leading && r.election.RoomElsewhere() && !r.core.HandOver(0, "no room for the log") {
		r.core.Leave("no room for the log")
	}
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

const handOverReason = "an operator chose another leader"

// takeOver accepts the successor that a leader has named, without an election. Discovery still decides
// whether it can lead.
func (r *Replica) takeOver(successor zxid.ServerID) {
	r.offered = true
	if successor != r.opt.Zab.Self {
		r.core.FollowSuccessor(successor)
	} else if r.core.Eligible() && (!r.noRoom || !r.election.RoomElsewhere()) {
		r.core.Lead()
	}
}

// reconfigure carries out a client's reconfig. If the reconfig is refused, it returns a transaction that
// reports the error to the client; otherwise nil.
func (r *Replica) reconfigure(encoded []byte) []byte {
	var txn tree.Transaction
	if tree.DecodeTransaction(encoded, &txn) != nil {
		return nil
	}
	code := r.tryReconfigure(&txn)
	if code == wire.OK {
		return nil
	}
	txn.Body = wire.AppendInt(nil, int32(code))
	return tree.AppendTransaction(nil, &txn)
}

// tryReconfigure makes the same checks as ZooKeeper, in the same order.
func (r *Replica) tryReconfigure(txn *tree.Transaction) wire.ErrorCode {
	var req wire.ReconfigRequest
	body := wire.NewReader(txn.Body)
	req.Decode(&body)
	now := r.core.Configuration().Members
	alone := len(now) == 1 && now[0].Address == "" && r.opt.Reconfig.Address != ""
	switch {
	case !body.OK():
		return wire.ErrMarshalling
	case !r.opt.Reconfig.Enabled && txn.Settings&tree.SettingOperator == 0: // the origin has checked commands
		return wire.ErrReconfigDisabled
	case alone && (len(req.Joining) == 0 || txn.Settings&tree.SettingOperator == 0): // only 'node add' works
		return wire.ErrUnimplemented
	case len(r.core.InForce()) > 1:
		return wire.ErrReconfigInProgress
	case req.ConfigID != -1 && zxid.Zxid(req.ConfigID) != r.state.ConfigZxid:
		return wire.ErrBadVersion
	}
	if alone {
		now = slices.Clone(now)
		now[0].Address = r.opt.Reconfig.Address
	}
	members, ok := nextMembers(now, &req)
	voters := 0
	for _, m := range members {
		if m.Voter {
			voters++
		}
	}
	if !ok || voters < max(1, r.opt.Reconfig.VotersMin) {
		return wire.ErrBadArguments
	}
	if err := r.core.CheckReconfigure(members); err != nil {
		return reconfigCode(err)
	}
	if code := r.state.Tree.CheckReconfig(txn, r.opt.Settings); code != wire.OK {
		return code
	}
	return reconfigCode(r.core.Reconfigure(members, txn.Origin, txn.Request))
}

func reconfigCode(err error) wire.ErrorCode {
	switch {
	case err == nil:
		return wire.OK
	case errors.Is(err, zab.ErrReconfigPending):
		return wire.ErrReconfigInProgress
	case errors.Is(err, zab.ErrReconfigMembers):
		return wire.ErrBadArguments
	}
	return wire.ErrNewConfigNoQuorum
}

// nextMembers returns the members that a reconfig asks for: either a complete list, or the current one
// without the leaving servers and with the joining ones. A joining server replaces a member with the same
// number. Servers keep their weights and groups.
func nextMembers(now []zab.Member, req *wire.ReconfigRequest) ([]zab.Member, bool) {
	next := slices.Clone(now)
	text := string(req.Joining)
	if len(req.NewMembers) > 0 {
		if len(req.Joining) > 0 || len(req.Leaving) > 0 {
			return nil, false
		}
		next, text = nil, string(req.NewMembers)
	}
	leaving := strings.FieldsFunc(string(req.Leaving), func(c rune) bool { return c == ',' || c == ' ' })
	if len(leaving) > membersMax {
		return nil, false
	}
	for _, number := range leaving {
		id, err := strconv.ParseUint(number, 10, 31)
		if err != nil {
			return nil, false
		}
		next = slices.DeleteFunc(next, func(m zab.Member) bool { return m.ID == zxid.ServerID(id) })
	}
	joining, ok := parseMembers(text)
	if !ok {
		return nil, false
	}
	grouped := slices.ContainsFunc(now, func(m zab.Member) bool { return m.Voter && m.Vote.Group != 0 })
	for _, m := range joining {
		if i := slices.IndexFunc(now, func(o zab.Member) bool { return o.ID == m.ID }); i >= 0 {
			m.Vote = now[i].Vote
		} else if grouped && m.Voter {
			return nil, false // its group is unknown
		}
		next = slices.DeleteFunc(next, func(o zab.Member) bool { return o.ID == m.ID })
		next = append(next, m)
	}
	distinct := distinctAddresses(next[:len(next)-len(joining)], joining, len(req.NewMembers) > 0)
	slices.SortFunc(next, func(a, b zab.Member) int { return int(int64(a.ID) - int64(b.ID)) })
	return next, distinct
}

// membersMax limits the servers that a reconfig may name. A node table cannot have more rows either.
const membersMax = 1000

func parseMembers(text string) ([]zab.Member, bool) {
	var out []zab.Member
	for _, line := range strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == '\n' || c == '\r' }) {
		if line = strings.TrimSpace(line); line == "" || strings.HasPrefix(line, "version=") {
			continue
		}
		s, err := wire.ParseEnsembleServer(line)
		onlyZooKeeper := s.Number == 0 || len(s.Others) > 0 || s.SecurePort != 0
		if err != nil || onlyZooKeeper || len(out) == membersMax ||
			slices.ContainsFunc(out, func(m zab.Member) bool { return m.ID == zxid.ServerID(s.Number) }) {
			return nil, false
		}
		out = append(out, zab.Member{ID: zxid.ServerID(s.Number), Voter: !s.Observer, Address: s.String()})
	}
	return out, true
}

// distinctAddresses returns false if a joining server shares an address and port with another one. Like ZooKeeper, it accepts a
// shared address for clients in a complete list.
func distinctAddresses(present, joining []zab.Member, complete bool) bool {
	used := map[string]bool{}
	for i, m := range slices.Concat(present, joining) {
		s, err := wire.ParseEnsembleServer(m.Line())
		if err != nil {
			continue // from a node table without addresses
		}
		if complete {
			s.ClientPort = 0
		}
		for _, a := range []string{s.QuorumAddress(), s.ElectionAddress(), s.ClientAddress()} {
			if a != "" && used[a] && i >= len(present) {
				return false
			}
			used[a] = true
		}
	}
	return true
}
