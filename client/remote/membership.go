package remote

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/settings/serverzero"
	"github.com/zabkeeper/zabkeeper/wire"
)

// Membership lists and changes the members of a running cluster, and switches its data format. A server is named by its
// client address or its number. A change goes on until it is committed or refused, or until its context ends.
type Membership struct {
	Servers []string // some servers of the cluster
	Named   bool     // the user has chosen Servers, so a new server must belong to their cluster
	Asker   Asker    // also for the new servers
	// Dial opens an operator's session at one of these servers.
	Dial     func(ctx context.Context, servers []string) (*client.Client, error)
	Timeout  time.Duration // the time that the caller allows for a change
	Progress io.Writer     // receives a line about what a change waits for

	// HasZero is set once a server has said that its node table has a server 0; see package serverzero.
	HasZero bool
}

// NoServerError says that none of the servers has answered.
type NoServerError struct{ error }

// Unwrap returns the reasons.
func (e *NoServerError) Unwrap() error { return e.error }

// Add waits until the servers have caught up, and makes all of them members in one step. It returns the text of the new
// configuration.
func (ms *Membership) Add(ctx context.Context, addresses []string, asObservers bool) (string, error) {
	var named *Self
	if ms.Named || slices.ContainsFunc(addresses, isNumber) {
		named, _ = ms.anyServer(ctx) // if none replies, the new servers' own cluster is used
	}
	addresses, err := ms.addressesOf(ctx, addresses)
	if err != nil {
		return "", err
	}
	var joining []string
	var last *Self
	for _, address := range addresses {
		self, err := ms.awaitUpToDate(ctx, address, 0, isRefused)
		observes := err == nil && !isUpToDate(self)
		if observes {
			self, err = ms.catchUpAsObserver(ctx, self, named)
		}
		if err != nil {
			return "", err
		}
		if named != nil && named.Cluster != "" && named.Cluster != self.Cluster {
			return "", fmt.Errorf("the server at %s belongs to another cluster than %s; "+
				"name the address at which this machine reaches the new server", address, named.Address)
		}
		line, err := memberLine(self)
		if err != nil {
			return "", fmt.Errorf("%s: %w", address, err)
		}
		if self.Member && self.Voter != asObservers && !observes {
			return "", fmt.Errorf("server %d at %s is already a member", ms.shown(self.Number), address)
		}
		line = withListedPorts(line, self)
		line.Observer = asObservers
		joining = append(joining, line.Line())
		last = self
	}
	contact := last
	// The server that the user has named runs at a different address than the member list says, as in a copy of a
	// cluster. A server that has joined the copy may know only the original's addresses, so send the change to the
	// named server.
	if named != nil && len(named.Elsewhere) > 0 {
		contact = named
	}
	text, err := ms.reconfigure(ctx, contact, contact.Ensemble(), client.Reconfig{Joining: joining, IfConfig: client.AnyConfig},
		func(current []wire.EnsembleServer) bool {
			for _, line := range joining {
				if !slices.ContainsFunc(current, func(s wire.EnsembleServer) bool { return s.Line() == line }) {
					return false
				}
			}
			return true
		})
	if err != nil {
		return "", explainFormerAddresses(err, contact)
	}
	return text, nil
}

// explainFormerAddresses explains why servers that were restarted at new addresses refuse to add another address. Their
// reply has only an error code.
func explainFormerAddresses(err error, server *Self) error {
	if len(server.Elsewhere) == 0 || !errors.Is(err, client.ErrBadArguments) {
		return err
	}
	return fmt.Errorf("%w: the members still have their former addresses; "+
		"first start all servers of the node table, a lost one with an empty data directory", err)
}

// These constants say how often awaitUpToDate polls the new server, and how often it reports why that server has not
// caught up yet. If each poll is answered without delay, the first report comes after 2 s, and further ones every 30 s.
const (
	pollEvery       = 200 * time.Millisecond
	firstReportPoll = 10
	pollsPerReport  = 150
	// failedPollsMax is how many polls in a row may fail once a server has answered. A server that learns its own
	// address from the others closes its ports for a moment.
	failedPollsMax = 25
)

// awaitUpToDate waits until the server at the given address has joined and caught up. The argument 'number' is the
// server's number, or 0 if the server has not answered before. If 'orElse' is not nil, it can end the wait earlier.
func (ms *Membership) awaitUpToDate(ctx context.Context, address string, number uint32,
	orElse func(*Self) bool) (*Self, error) {
	reason := ""
	announced := false
	failures := 0
	for polls := 0; ; polls++ {
		self, err := ms.Asker.Self(ctx, address)
		switch {
		// A timeout is no failure for a server that has answered before. It may be busy with a snapshot, or its network
		// link may be saturated.
		case number != 0 && errors.Is(err, context.DeadlineExceeded):
		case number != 0 && err != nil && failures < failedPollsMax:
			failures++
		case err != nil:
			return nil, fmt.Errorf("the new server does not answer; start it with 'zabkeeper serve --join': %w", err)
		case self.Row == "":
			return nil, fmt.Errorf("%s is a standalone server, without ports for other servers", address)
		case isUpToDate(self), orElse != nil && orElse(self):
			return self, nil
		default:
			number = self.Number
			failures = 0
			if !announced {
				announced = true
				_, _ = fmt.Fprintf(ms.Progress, "server %d at %s is not up to date yet; waiting\n", number, address)
			}
		}
		if err == nil && self.Why != "" {
			reason = "; it says: " + self.Why
		}
		if polls%pollsPerReport == firstReportPoll {
			_, _ = fmt.Fprintf(ms.Progress, "still waiting for server %d%s\n", number, reason)
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("server %d at %s is still not up to date%s", number, address, reason)
		case <-time.After(pollEvery):
		}
	}
}

// Remove removes members in one step. It returns the text of the new configuration.
func (ms *Membership) Remove(ctx context.Context, names []string) (string, error) {
	self, err := ms.anyServer(ctx)
	if err != nil {
		return "", err
	}
	if self.Leader == 0 && !self.Serving {
		_, _ = fmt.Fprintln(ms.Progress, "waiting for a leader: more than half of the present voters must agree to a change")
	}
	ensemble := self.Ensemble()
	known := slices.Concat(ensemble, self.ServerStatus.Ensemble()) // the node table of a copied cluster may omit members
	numbers := make([]string, len(names))
	var leaving []uint32
	for i, name := range names {
		index := slices.IndexFunc(known,
			func(s wire.EnsembleServer) bool {
				return ms.isNamed(s.Number, name) || s.ClientAddress() == name || s.SecurePort != 0 && memberlist.SecureAddress(&s) == name
			})
		if index < 0 {
			return "", fmt.Errorf("%s is not a member; 'zabkeeper node list' shows them", name)
		}
		numbers[i] = fmt.Sprint(known[index].Number)
		leaving = append(leaving, known[index].Number)
	}
	slices.Sort(numbers)
	if numbers = slices.Compact(numbers); len(numbers) == max(len(ensemble), len(self.Members)) {
		return "", errors.New("the last member cannot be removed; stop it instead")
	}
	if err := ms.keepOneServing(ctx, self, leaving...); err != nil {
		return "", err
	}
	return ms.reconfigure(ctx, self, ensemble, client.Reconfig{Leaving: numbers, IfConfig: client.AnyConfig},
		func(current []wire.EnsembleServer) bool {
			return !slices.ContainsFunc(current,
				func(s wire.EnsembleServer) bool { return slices.Contains(numbers, fmt.Sprint(s.Number)) })
		})
}

// anyServer returns the status of the first server of ms.Servers that replies.
func (ms *Membership) anyServer(ctx context.Context) (*Self, error) {
	var problems []error
	for _, a := range ms.Servers {
		self, err := ms.Asker.Self(ctx, a)
		if err == nil {
			ms.HasZero = self.HasZero
			return self, nil
		}
		if Mute(err) && ms.Asker.Dial == nil { // connected, but the reply timed out
			err = fmt.Errorf("%s is silent; if clients need TLS there, add --ca and --cert", a)
		}
		problems = append(problems, err)
	}
	return nil, &NoServerError{fmt.Errorf("no server answers: %w", errors.Join(problems...))}
}

// shown returns a server's number as its node table has it.
func (ms *Membership) shown(number uint32) uint32 { return serverzero.Shown(number, ms.HasZero) }

// isNamed reports whether an argument is the number of a server, as in the node table or as in the logs.
func (ms *Membership) isNamed(number uint32, name string) bool {
	return name == fmt.Sprint(ms.shown(number)) || name == fmt.Sprint(number)
}

func isNumber(name string) bool {
	_, err := strconv.ParseUint(name, 10, 31)
	return err == nil
}

// addressesOf returns the names with each server number replaced by that server's address.
func (ms *Membership) addressesOf(ctx context.Context, names []string) ([]string, error) {
	addresses := slices.Clone(names)
	for i, name := range names {
		if !isNumber(name) {
			continue
		}
		known, err := ms.List(ctx)
		if err != nil {
			return nil, err
		}
		at := slices.IndexFunc(known, func(r MemberRow) bool { return ms.isNamed(r.ID, name) && r.Clients != "" })
		if at < 0 {
			return nil, fmt.Errorf("no server %s has joined; start it with 'zabkeeper serve --join'", name)
		}
		addresses[i] = known[at].Clients
	}
	return addresses, nil
}

// memberLine returns the line with which a server becomes a member. If the server's own address is 0.0.0.0, as in many
// containers, the line gets the host at which it has answered.
func memberLine(self *Self) (wire.EnsembleServer, error) {
	line, err := wire.ParseEnsembleServer(self.Row)
	if err != nil || !line.Addresses()[0].Anywhere() {
		return line, err
	}
	local := func(host string) bool {
		return loopback.Is(host) || net.ParseIP(host).IsUnspecified()
	}
	host, _, _ := net.SplitHostPort(self.Address)
	if local(host) && slices.ContainsFunc(self.Ensemble(), func(m wire.EnsembleServer) bool { return !local(m.Host) }) {
		return line, fmt.Errorf("server %d has the address %s in its own settings; name it by an address at which the others reach it", line.Number, line.Host)
	}
	if line.ClientHost == line.Host {
		line.ClientHost = host
	}
	if line.SecureHost == line.Host {
		line.SecureHost = host
	}
	line.Host = host
	return line, nil
}

// withListedPorts returns a server's own line with the ports for clients that the members have for it, if one of them is a secure
// port. A reconfig may have changed them since the server started, and a change of its role must not undo that.
func withListedPorts(own wire.EnsembleServer, self *Self) wire.EnsembleServer {
	for _, m := range self.Ensemble() {
		if m.Number != own.Number || m.SecurePort == 0 || !memberlist.SameHost(m.Host, own.Host) {
			continue
		}
		if !memberlist.IsTLSOnly(&own) { // otherwise the status may have added the port of the setting clientPort
			own.ClientHost, own.ClientPort = m.ClientHost, m.ClientPort
		}
		return memberlist.WithSecurePort(own, &m)
	}
	return own
}
