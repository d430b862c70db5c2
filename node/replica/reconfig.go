package replica

import (
	"cmp"
	"errors"
	"slices"
	"strconv"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/addressing"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Reconfig says which changes of the membership clients may make.
type Reconfig struct {
	Enabled bool
	// Address is this server's address if it has no node table, and otherwise empty. The address is written to the log
	// only when other members are added.
	Address string
	// VotersMin is the number of voters that must remain, at least 1.
	VotersMin int
}

// handleReconfigRequest executes a client's reconfig, and returns what the caller must still propose. For a refused reconfig,
// that is a transaction that reports the error to the client. For a request to switch the data format, it is the
// transaction that does so. Otherwise it is nil.
func (r *Replica) handleReconfigRequest(encoded []byte) []byte {
	var txn tree.Transaction
	if tree.DecodeTransaction(encoded, &txn) != nil {
		return nil
	}
	if requestsFormatUpgrade(&txn) {
		return r.formatUpgradeTxn(&txn)
	}
	code := r.tryReconfigure(&txn)
	if code == wire.OK {
		return nil
	}
	if code == wire.ErrNewConfigNoQuorum && r.now < r.order.expectsGuestsUntil {
		txn.Body = tree.PrematureReconfig()
		return tree.AppendTransaction(nil, &txn)
	}
	return encodeRefusedReconfig(&txn, code)
}

// reconfigMustWaitForApply reports whether a reconfig must wait until the leader has applied its log. A follower can apply the start or the
// move of a session first, and the leader would then take that client's session for expired or moved.
func (r *Replica) reconfigMustWaitForApply(encoded []byte) bool {
	var txn tree.Transaction
	if r.state.Zxid == r.core.Last() || tree.DecodeTransaction(encoded, &txn) != nil {
		return false
	}
	code := r.state.Tree.CheckReconfig(&txn, r.opt.Settings)
	return code == wire.ErrSessionExpired || code == wire.ErrSessionMoved
}

func encodeRefusedReconfig(txn *tree.Transaction, code wire.ErrorCode) []byte {
	txn.Body = wire.AppendInt(nil, int32(code))
	return tree.AppendTransaction(nil, txn)
}

// tryReconfigure makes the same checks as ZooKeeper, in the same order.
func (r *Replica) tryReconfigure(txn *tree.Transaction) wire.ErrorCode {
	var req wire.ReconfigRequest
	body := wire.NewReader(txn.Body)
	req.Decode(&body)
	current := r.core.Configuration().Members
	// A server without a node table has no address in the log until it gets other members.
	alone := len(current) == 1 && current[0].Address == "" && r.opt.Reconfig.Address != ""
	byOperator := txn.Settings&tree.SettingOperator != 0 // the client's server has checked this permission
	switch {
	case !body.OK():
		return wire.ErrMarshalling
	case !r.opt.Reconfig.Enabled && !byOperator:
		return wire.ErrReconfigDisabled
	// A server without a node table accepts only an operator's request to add members, as 'zabkeeper node add' sends
	// it.
	case alone && (len(req.Joining) == 0 || !byOperator):
		return wire.ErrUnimplemented
	case len(r.core.InForce()) > 1:
		return wire.ErrReconfigInProgress
	case req.ConfigID != -1 && zxid.Zxid(req.ConfigID) != r.state.ConfigZxid:
		return wire.ErrBadVersion
	}
	if alone {
		current = slices.Clone(current)
		current[0].Address = r.opt.Reconfig.Address
	}
	members, ok := nextMembers(current, &req)
	if !ok {
		return wire.ErrBadArguments
	}
	if voters := (&zab.Configuration{Members: members}).Voters(); len(voters) < max(1, r.opt.Reconfig.VotersMin) {
		return wire.ErrBadArguments
	}
	denial := r.state.Tree.CheckReconfig(txn, r.opt.Settings)
	if err := r.core.CheckReconfigure(members); err != nil {
		if denial == wire.OK && errors.Is(err, zab.ErrReconfigNoQuorum) {
			r.allowJoiningMembers(members)
		}
		return reconfigCode(err)
	}
	if denial != wire.OK {
		return denial
	}
	if !alone && r.opt.MayReconfigure != nil && !r.opt.MayReconfigure(current, members) {
		return wire.ErrBadArguments
	}
	return reconfigCode(r.core.Reconfigure(members, txn.Origin, txn.Request))
}

// guestConnectTimeout is how long a server that may follow can take to connect. A refused server tries again within a second.
const guestConnectTimeout clock.Millis = 5000

// allowJoiningMembers lets the servers that a permitted reconfig adds copy the data (rule a-request-names-a-server). While they connect
// or copy, the reconfig is refused as premature, and its client's server repeats it. So no other write has to wait.
func (r *Replica) allowJoiningMembers(members []zab.Member) {
	isNamed := r.opt.NameGuests != nil && r.opt.NameGuests(members)
	copies := func(f zab.FollowerStatus) bool {
		return !f.Member && !f.UpToDate && !f.Behind && memberIn(members, f.Server) != nil
	}
	if isNamed || slices.ContainsFunc(r.core.Followers(), copies) {
		r.order.expectsGuestsUntil = r.now + guestConnectTimeout
	}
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
// number. Servers keep their weights, groups and secure ports.
func nextMembers(current []zab.Member, req *wire.ReconfigRequest) ([]zab.Member, bool) {
	complete := len(req.NewMembers) > 0
	if complete && len(req.Joining)+len(req.Leaving) > 0 {
		return nil, false
	}
	leaving, ok := parseServerIDs(string(req.Leaving))
	if !ok {
		return nil, false
	}
	joining, ok := parseMembers(string(req.Joining) + string(req.NewMembers)) // one of them is empty
	if !ok {
		return nil, false
	}
	grouped := slices.ContainsFunc(current, func(m zab.Member) bool { return m.Voter && m.Vote.Group != 0 })
	for i := range joining {
		m := &joining[i]
		if present := memberIn(current, m.ID); present != nil {
			m.Vote = present.Vote
			m.Address = keepSecurePort(m, present)
		} else if grouped && m.Voter {
			return nil, false // its group is unknown
		}
	}
	var staying []zab.Member
	for _, m := range current {
		if !complete && !slices.Contains(leaving, m.ID) && memberIn(joining, m.ID) == nil {
			staying = append(staying, m)
		}
	}
	next := slices.Concat(staying, joining)
	slices.SortFunc(next, func(a, b zab.Member) int { return cmp.Compare(a.ID, b.ID) })
	return next, joiningAddressesAreUnique(staying, joining, complete)
}

// keepSecurePort returns the addresses in a member's new line, with the present secure port if that line has none. A
// program that does not know secure ports would otherwise close the port, or turn it into a plain one.
func keepSecurePort(next, present *zab.Member) string {
	line, _ := addressing.ParseMember(next) // parseMembers has checked it
	kept, hasAddresses := addressing.ParseMember(present)
	if !hasAddresses || kept.SecurePort == 0 || line.SecurePort != 0 || !memberlist.SameHost(line.Host, kept.Host) {
		return next.Address
	}
	if line.ClientPort == 0 {
		line.ClientHost, line.ClientPort = kept.ClientHost, kept.ClientPort
	}
	return new(memberlist.WithSecurePort(line, &kept)).String()
}

func memberIn(members []zab.Member, id zxid.ServerID) *zab.Member {
	return (&zab.Configuration{Members: members}).Member(id)
}

// membersMax limits the servers that a reconfig may name. A node table cannot have more rows either.
const membersMax = 1000

// parseServerIDs reads a list of server numbers.
func parseServerIDs(text string) (ids []zxid.ServerID, ok bool) {
	numbers := strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == ' ' })
	if len(numbers) > membersMax {
		return nil, false
	}
	for _, number := range numbers {
		id, err := strconv.ParseUint(number, 10, 31)
		if err != nil {
			return nil, false
		}
		ids = append(ids, zxid.ServerID(id))
	}
	return ids, true
}

// parseMembers reads a list of lines as /zookeeper/config has them.
func parseMembers(text string) (members []zab.Member, ok bool) {
	for _, line := range strings.FieldsFunc(text, func(c rune) bool { return c == ',' || c == '\n' || c == '\r' }) {
		line = strings.TrimSpace(line)
		if line == "" || strings.HasPrefix(line, "version=") {
			continue
		}
		s, err := wire.ParseEnsembleServer(line)
		if err != nil {
			return nil, false
		}
		if s.Number == 0 || len(s.Others) > 0 {
			return nil, false // only ZooKeeper's servers can have these
		}
		id := zxid.ServerID(s.Number)
		if len(members) == membersMax || memberIn(members, id) != nil {
			return nil, false
		}
		members = append(members, zab.Member{ID: id, Voter: !s.Observer, Address: s.String()})
	}
	return members, true
}

// joiningAddressesAreUnique returns false if a joining server shares an address and port with another one. Like ZooKeeper, it accepts a
// shared address for clients in a complete list.
func joiningAddressesAreUnique(present, joining []zab.Member, complete bool) bool {
	used := map[string]bool{}
	for i, m := range slices.Concat(present, joining) {
		s, hasAddresses := addressing.ParseMember(&m)
		if !hasAddresses {
			continue // from a node table without addresses
		}
		if complete {
			s.ClientPort, s.SecurePort = 0, 0
		}
		for _, a := range []string{s.QuorumAddress(), s.ElectionAddress(), s.ClientAddress(), memberlist.SecureAddress(&s)} {
			if a != "" && used[a] && i >= len(present) {
				return false
			}
			used[a] = true
		}
	}
	return true
}
