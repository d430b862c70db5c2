package remote

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Server asks one server, which may be a ZooKeeper, about its state.
func (a Asker) Server(ctx context.Context, address string) diagnosis.Server {
	s := diagnosis.Server{Address: address}
	reply, err := a.srvr(ctx, address)
	if err != nil {
		failure := failureOf(err)
		s.Failure = &failure
		s.Role = diagnosis.Down
		s.NoConnection = failedToConnect(err)
		if failure.Code == diagnosis.TLSFailed {
			s.Role = diagnosis.Unknown
		}
		return s
	}
	asked := time.Now()
	s.Self = a.self(ctx, address)
	if s.Self == nil {
		describe(reply, &s)
		return s
	}
	describe(cmp.Or(s.Self.Srvr, reply), &s)
	s.Clock = diagnosis.CompareClock(s.Self, asked, time.Now())
	s.ID = s.Self.Number
	if s.Role == diagnosis.NotServing { // srvr has not said why
		s.Problem = cmp.Or(s.Self.Trouble, s.Self.Why, s.Problem)
		s.Version = s.Self.Version
	}
	if s.Omits() {
		s.Zxid = s.Self.Zxid
	}
	return s
}

// self sends the word self, and returns nil if there is no valid reply. ZooKeeper does not know that word.
func (a Asker) self(ctx context.Context, address string) *diagnosis.Self {
	text, err := a.Word(ctx, address, "self")
	if err != nil {
		return nil
	}
	var self diagnosis.Self
	if json.Unmarshal([]byte(text), &self) != nil {
		return nil
	}
	return &self
}

// describe fills in what a reply to srvr says about a server.
func describe(reply string, s *diagnosis.Server) {
	srvr := ParseSrvr(reply)
	if srvr.Role == "" {
		s.Role = diagnosis.NotServing
		firstLine, _, _ := strings.Cut(reply, "\n")
		s.Problem = fmt.Sprintf("%.200s", firstLine) // limit the length, because another program may have answered
		return
	}
	s.Role, s.Version = srvr.Role, srvr.Version
	s.Waits, s.Problem = srvr.Waiting, srvr.Warning
	s.Connections, s.Znodes, s.Received = srvr.Connections, srvr.Znodes, srvr.Received
	if srvr.HasZxid {
		s.Zxid = fmt.Sprintf("0x%x", uint64(srvr.Zxid))
	}
}

// Servers asks servers concurrently, and returns them with their replies. It keeps a number or a member's line that the
// caller has already filled in.
func (a Asker) Servers(ctx context.Context, servers []diagnosis.Server) []diagnosis.Server {
	return a.addGuests(ctx, a.askAll(ctx, servers))
}

// addGuests asks the leader's guests, which are servers that follow it without being members. It does so only if the
// leader has access rules: guests serve clients too, so each of them needs its own copy of the rules.
func (a Asker) addGuests(ctx context.Context, servers []diagnosis.Server) []diagnosis.Server {
	leader := diagnosis.Leader(servers)
	if leader == nil || leader.Self == nil || leader.Self.Clients.Access == "" || leader.Guests != nil {
		return servers
	}
	var guests []diagnosis.Server
	for _, f := range leader.Self.Followers {
		line, err := wire.ParseEnsembleServer(f.Row)
		if !f.Member && err == nil && a.addressOf(&line) != "" {
			guests = append(guests, diagnosis.Server{ID: f.Number, Address: a.addressOf(&line)})
		}
	}
	leader.Guests = slices.DeleteFunc(a.askAll(ctx, guests), func(s diagnosis.Server) bool {
		// From here, the address may lead to another server.
		return s.Self == nil || s.Self.Number != s.ID || s.Self.Cluster != leader.Self.Cluster
	})
	return servers
}

func (a Asker) askAll(ctx context.Context, servers []diagnosis.Server) []diagnosis.Server {
	asked := slices.Clone(servers)
	var all sync.WaitGroup
	for i, known := range servers {
		// Skip members that could not be reached from here. Another server may answer at their addresses, and only
		// WithOthers can tell.
		if known.OutOfReach || known.Unreached != "" {
			continue
		}
		all.Go(func() {
			s := a.Server(ctx, known.Address)
			if isBalanced(&known, &s) {
				asked[i] = a.bypassBalancer(ctx, &known, s)
				return
			}
			s.ID = cmp.Or(known.ID, s.ID)
			s.IsZero = known.IsZero
			s.Member = known.Member
			s.Advertised = known.Advertised
			s.Foreign = known.Foreign
			asked[i] = s
		})
	}
	all.Wait()
	return asked
}

// isBalanced reports whether another server of the same cluster has answered at an address that the user gave.
func isBalanced(before, now *diagnosis.Server) bool {
	if before.Advertised || before.Self == nil || now.Self == nil {
		return false
	}
	return before.Self.Number != now.Self.Number && selfOf(before).SameCluster(selfOf(now))
}

// bypassBalancer asks a known server at its own address, so that its row in the result keeps describing the same
// server. The last argument is the server that has answered in its place. If the known server's address does not work
// from here, bypassBalancer returns that other server.
func (a Asker) bypassBalancer(ctx context.Context, known *diagnosis.Server, other diagnosis.Server) diagnosis.Server {
	own := a.Member(ctx, selfOf(&other), known.Self.Number)
	if own == nil {
		return other
	}
	s := a.Server(ctx, own.Address)
	s.ID = own.Number
	s.Member = known.Member
	s.Advertised = true
	return s
}

// WithOthers takes servers that were already asked, and asks the remaining members of their cluster. It returns the
// given servers, followed by those members. A server without an address gets the client address from its server line.
func (a Asker) WithOthers(ctx context.Context, asked []diagnosis.Server) []diagnosis.Server {
	// Collect the servers that have answered at addresses that the user gave. Behind a load balancer, such an address
	// may now lead to a member that already has a row for its advertised address. That row is dropped below.
	given := map[uint32]bool{}
	for _, s := range asked {
		given[s.ID] = given[s.ID] || !s.Advertised && s.Member == nil && s.Self != nil
	}
	asked = slices.DeleteFunc(slices.Clone(asked), func(s diagnosis.Server) bool {
		return s.Unreached != "" || s.Advertised && given[s.ID]
	})
	contact := contactOf(asked)
	lines := contact.Ensemble()
	members := memberlist.AllDialled(lines, a.TLS)
	var others []diagnosis.Server
	for i := range members {
		m, line := &members[i], &lines[i]
		s := findMember(ctx, asked, m, members)
		switch {
		case s != nil:
			s.ID = m.Number // a server that is down cannot tell its number, so take it from the members
			s.Address = cmp.Or(s.Address, m.ClientAddress())
			s.Member = line
		case m.ClientPort == 0 || m.OnlyLocal(members):
			others = append(others,
				diagnosis.Server{ID: m.Number, Address: m.ClientAddress(), Member: line, Role: diagnosis.Unknown, OutOfReach: true})
		default:
			others = append(others, diagnosis.Server{ID: m.Number, Address: m.ClientAddress(), Member: line, Advertised: true})
		}
	}
	all := slices.Concat(asked, a.askAll(ctx, others))
	a.judgeAdvertised(ctx, contact, all)
	return a.addGuests(ctx, all)
}

// contactOf returns the reply from which to take the list of members. It prefers the leader's, because a server that is
// cut off may have missed a change. Otherwise it takes the first reply that lists members, or an empty reply if there
// is none.
func contactOf(servers []diagnosis.Server) *Self {
	if leader := diagnosis.Leader(servers); leader != nil {
		servers = append([]diagnosis.Server{*leader}, servers...)
	}
	for i := range servers {
		if s := &servers[i]; s.Self != nil && !s.Foreign && len(selfOf(s).Ensemble()) > 0 {
			return selfOf(s)
		}
	}
	return new(Self)
}

// findMember returns the server that is the member m, or nil.
func findMember(ctx context.Context, servers []diagnosis.Server, m *wire.EnsembleServer, members []wire.EnsembleServer) *diagnosis.Server {
	i := slices.IndexFunc(servers, func(s diagnosis.Server) bool { return s.ID == m.Number })
	if i < 0 && !m.OnlyLocal(members) {
		i = slices.IndexFunc(servers, func(s diagnosis.Server) bool {
			return s.ID == 0 && SameAddress(ctx, s.Address, m.ClientAddress())
		})
	}
	if i < 0 {
		return nil
	}
	return &servers[i]
}

// SameAddress reports whether two addresses, which may have names, lead to the same port.
func SameAddress(ctx context.Context, a, b string) bool {
	if a == b {
		return true
	}
	hostA, portA, errA := net.SplitHostPort(a)
	hostB, portB, errB := net.SplitHostPort(b)
	if errA != nil || errB != nil || portA != portB {
		return false
	}
	atA, _ := resolver.Lookup(ctx, hostA) // a name that cannot be resolved here counts as a different server
	atB, _ := resolver.Lookup(ctx, hostB)
	return slices.ContainsFunc(atA, func(ip netip.Addr) bool { return slices.Contains(atB, ip) })
}
