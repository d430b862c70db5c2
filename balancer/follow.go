package balancer

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/zabkeeper/zabkeeper/client/remote"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/system/errno"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrDiscovery means that no server named the members of the cluster.
var ErrDiscovery = errors.New("cannot find out the servers of the cluster")

// discoverTimeout is how long Discover waits for each server.
const discoverTimeout = 5 * time.Second

// Discover asks the given servers in turn for the members of their cluster, and sets Servers and ConfigVersion.
// ZooKeeper does not report the version. If a server's advertised address does not work from this machine, the default
// of Expected is capped at the number of given addresses.
func (o *Options) Discover(ctx context.Context, addresses []string) error {
	var problems []error
	resolver.Await(ctx, addresses...)
	for _, a := range addresses {
		self, err := o.askSelf(ctx, a, discoverTimeout)
		if err == nil && self.namesCluster(len(addresses)) {
			o.named = namedCluster{given: addresses, id: self.status.Cluster, members: self.members}
			o.named.reach(self.number, o.addressOf(ctx, self))
			o.Servers, o.ConfigVersion = o.named.servers(), self.version
			// The given addresses may be the only ones that work from this machine, so do not wait for more servers
			// than that.
			if o.Expected == 0 && len(o.named.detours) > 0 {
				o.Expected = min(len(o.Servers)/2+1, len(addresses))
			}
			return nil
		}
		// Fall back to the four-letter word 'conf', which ZooKeeper answers. Do not fall back after a refused
		// connection or a timeout: the server may have opened its port just afterward, and may belong to a copy of a
		// cluster. Its reply to 'conf' would then name the original's servers.
		if err != nil && !errors.Is(err, errTimeout) && !errno.Is(err, syscall.ECONNREFUSED) {
			var text string
			if text, err = o.sendWord(ctx, a, "conf", discoverTimeout); err == nil {
				if servers := serversIn(text); len(servers) > 0 {
					o.named = namedCluster{given: addresses, members: servers}
					o.Servers, o.ConfigVersion = servers, 0
					return nil
				}
			}
		}
		if len(addresses) == 1 && !errors.Is(err, errTimeout) && o.isStandalone(ctx, a, self) {
			o.Servers, o.ConfigVersion = []Server{{ID: max(self.number, 1), Address: a}}, self.version
			return nil
		}
		if err == nil && self.number != 0 && !self.status.Serving {
			err = errors.New("it does not serve clients yet; try again when its cluster has a leader")
		}
		if err == nil {
			err = errors.New("it does not name the other servers' client ports; use a node table instead")
		}
		problems = append(problems, fmt.Errorf("%s: %w", a, err))
	}
	return fmt.Errorf("%w: %w", ErrDiscovery, errors.Join(problems...))
}

// namesCluster reports whether this reply lists the members well enough for the balancer to start. The argument 'given'
// is the number of addresses that the user has named.
func (a *selfReply) namesCluster(given int) bool {
	// This server has no node table, so the other given addresses cannot be members of its cluster.
	if len(a.status.Members) == 0 && given > 1 {
		return false
	}
	return slices.ContainsFunc(a.members, hasAddress)
}

func hasAddress(s Server) bool { return s.Address != "" }

// addressOf returns the address to use for a server that has replied at one of the given addresses. That is its
// advertised address if it works from here, and otherwise the given one.
func (o *Options) addressOf(ctx context.Context, self selfReply) string {
	if len(self.status.Members) == 0 { // the server advertises no address
		return self.status.Address
	}
	asker := remote.Asker{Dial: o.Dialer, Timeout: remote.AskTime}
	return cmp.Or(asker.Member(ctx, &self.status, self.number), &self.status).Address
}

// isStandalone reports whether a server that names no members is a standalone server. The argument 'self' is empty if
// the server is a ZooKeeper.
func (o *Options) isStandalone(ctx context.Context, address string, self selfReply) bool {
	if self.standalone {
		return true
	}
	answer, err := o.sendWord(ctx, address, "srvr", discoverTimeout)
	return err == nil && parseServer(answer).role == "standalone"
}

// selfReply is what a server says about itself and its cluster.
type selfReply struct {
	number       uint32
	version      uint64
	members      []Server // an address may be empty
	status       remote.Self
	keepsResults bool
	standalone   bool
}

func (o *Options) askSelf(ctx context.Context, address string, timeout time.Duration) (selfReply, error) {
	text, err := o.sendWord(ctx, address, "self", timeout)
	if err != nil {
		return selfReply{}, err
	}
	answer := remote.Self{Address: address}
	if err := json.Unmarshal([]byte(text), &answer.ServerStatus); err != nil {
		return selfReply{}, err
	}
	version, _ := strconv.ParseUint(answer.Config, 16, 64) // 0 if there is no configuration yet
	return selfReply{
		number:       answer.Number,
		version:      version,
		members:      serversOf(answer.Ensemble()),
		status:       answer,
		keepsResults: answer.KeepsResults,
		standalone:   answer.Mode == "standalone",
	}, nil
}

// serversIn returns the servers of a configuration that have a client address, sorted by
// number.
func serversIn(text string) []Server {
	parsed, err := wire.ParseEnsemble(text)
	if err != nil {
		return nil
	}
	return slices.DeleteFunc(serversOf(parsed), func(s Server) bool { return !hasAddress(s) })
}

// serversOf returns the members with their client addresses, sorted by number.
func serversOf(members []wire.EnsembleServer) (out []Server) {
	for _, m := range members {
		out = append(out, Server{ID: m.Number, Address: memberlist.Address(&m, false)})
	}
	slices.SortFunc(out, func(a, b Server) int { return int(int64(a.ID) - int64(b.ID)) })
	return out
}

// follow adopts the configuration in h if it is newer. The caller holds b.mu.
func (b *Balancer) follow(h *health) {
	if !b.o.Follow || h.version <= b.version || !slices.ContainsFunc(h.members, hasAddress) {
		return
	}
	b.version = h.version
	b.named.setMembers(h.members)
	b.useServers(b.named.servers())
}

// useServers replaces the backends, and keeps those that have not changed. The caller holds b.mu.
func (b *Balancer) useServers(servers []Server) {
	var backends []*backend
	for _, m := range servers {
		s := b.find(m.ID)
		if s == nil || s.address != m.Address {
			old := s
			s = b.newBackend(m)
			// A server whose address has changed stays drained, because it may have been drained in order to move it.
			s.draining = old != nil && old.draining
			b.log.Info().Uint32("server", m.ID).Str("address", m.Address).Msg("server has joined the cluster")
			b.goroutines.Go(func() { b.probeLoop(s) })
		}
		backends = append(backends, s)
	}
	for _, s := range b.backends {
		if !slices.Contains(backends, s) {
			b.log.Info().Uint32("server", s.id).Str("address", s.address).Msg("server has left the cluster")
			s.healthy, s.problem = false, "left the cluster"
			close(s.removed)
			s.closeConnections()
		}
	}
	b.backends = backends
	b.notifyChange()
}
