package balancer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/resolver"
	"github.com/zabkeeper/zabkeeper/wire"
)

// ErrDiscovery means that no server named the members of the cluster.
var ErrDiscovery = errors.New("cannot find out the servers of the cluster")

// discoverTimeout is how long Discover waits for each server.
const discoverTimeout = 5 * time.Second

// Discover returns the Servers and the ConfigVersion that Options.Discover finds without TLS.
func Discover(ctx context.Context, addresses []string) ([]Server, uint64, error) {
	var o Options
	err := o.Discover(ctx, addresses)
	return o.Servers, o.ConfigVersion, err
}

// Discover asks the given servers in turn for the members of their cluster, and sets Servers and ConfigVersion. ZooKeeper
// does not tell the version.
func (o *Options) Discover(ctx context.Context, addresses []string) error {
	var problems []error
	resolver.Await(ctx, addresses...)
	for _, a := range addresses {
		self, err := o.askSelf(ctx, a, discoverTimeout)
		if err == nil && len(self.members) > 0 {
			o.Servers, o.ConfigVersion = self.members, self.version
			return nil
		}
		if err != nil && !errors.Is(err, errTimeout) {
			var text string
			if text, err = o.sendWord(ctx, a, "conf", discoverTimeout); err == nil {
				if servers := serversIn(text); len(servers) > 0 {
					o.Servers, o.ConfigVersion = servers, 0
					return nil
				}
			}
		}
		if len(addresses) == 1 && !errors.Is(err, errTimeout) && o.isStandalone(ctx, a, self) {
			o.Servers, o.ConfigVersion = []Server{{ID: max(self.number, 1), Address: a}}, self.version
			return nil
		}
		if err == nil {
			err = errors.New("it does not name the other servers' client ports; use a node table instead")
		}
		problems = append(problems, fmt.Errorf("%s: %w", a, err))
	}
	return fmt.Errorf("%w: %w", ErrDiscovery, errors.Join(problems...))
}

// isStandalone reports whether a server that names no members is the only one. self is empty for a ZooKeeper.
func (o *Options) isStandalone(ctx context.Context, address string, self selfAnswer) bool {
	if self.standalone {
		return true
	}
	answer, err := o.sendWord(ctx, address, "srvr", discoverTimeout)
	return err == nil && parseServer(answer).role == "standalone"
}

// selfAnswer is what a server says about itself and its cluster.
type selfAnswer struct {
	number       uint32
	version      uint64
	members      []Server
	keepsResults bool
	standalone   bool
}

func (o *Options) askSelf(ctx context.Context, address string, timeout time.Duration) (selfAnswer, error) {
	text, err := o.sendWord(ctx, address, "self", timeout)
	if err != nil {
		return selfAnswer{}, err
	}
	var answer wire.ServerStatus
	if err := json.Unmarshal([]byte(text), &answer); err != nil {
		return selfAnswer{}, err
	}
	version, _ := strconv.ParseUint(answer.Config, 16, 64) // 0 if there is no configuration yet
	return selfAnswer{
		number:       answer.Number,
		version:      version,
		members:      serversIn(strings.Join(answer.Members, "\n")),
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
	var out []Server
	for _, s := range parsed {
		if a := s.ClientAddress(); a != "" {
			out = append(out, Server{ID: s.Number, Address: a})
		}
	}
	slices.SortFunc(out, func(a, b Server) int { return int(int64(a.ID) - int64(b.ID)) })
	return out
}

// follow adopts the configuration in h if it is newer. The caller holds b.mu.
func (b *Balancer) follow(h *health) {
	if !b.o.Follow || h.version <= b.version || len(h.members) == 0 {
		return
	}
	b.version = h.version
	var backends []*backend
	for _, m := range h.members {
		s := b.find(m.ID)
		if s == nil || s.address != m.Address {
			old := s
			s = b.newBackend(m)
			s.draining = old != nil && old.draining // it has a new address; perhaps it was drained in order to move it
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
