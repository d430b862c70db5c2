package cluster

import (
	"context"
	"net"
	"slices"
	"sync/atomic"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/client/remote"
)

// AsOperator returns a copy of c for a session with admin rights at the given servers. If this machine has a server of
// their cluster, the session uses that one, because it accepts root as an operator. The others stand by if they may
// accept the user too: with a login, or if the user has named only them.
func AsOperator(ctx context.Context, c *Cluster, servers []string) *Cluster {
	named := c.At(servers)
	local := named.localServers(ctx)
	if len(local) == 0 {
		return named
	}
	operator, servers := c.At(local), named.Addresses()
	if c.LogsIn() || !slices.Contains(servers, local[0]) {
		operator.standbys = without(servers, local)
	}
	return operator
}

// withStandbys returns a dialer that turns to c.standbys while the requested server is down or cut off. The client
// cannot get them as further servers, because it chooses among those at random. A nil dialer is the default one.
func (c *Cluster) withStandbys(dial client.Dialer) client.Dialer {
	if len(c.standbys) == 0 {
		return dial
	}
	if dial == nil {
		dial = client.DefaultDialer
	}
	hasLeader := func(s *remote.Self) bool { return s.Serving || s.Leader != 0 }
	var attempts atomic.Uint32
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		own, err := remote.Asker{Dial: c.Dialer, Timeout: wordTimeout}.Self(ctx, address)
		switch {
		case err != nil: // silence may also mean that only the session's dialer has the certificates
			all := append([]string{address}, c.standbys...)
			address = all[(attempts.Add(1)-1)%uint32(len(all))]
		case !hasLeader(own):
			if other := c.firstAnswer(ctx, c.standbys, func(s *remote.Self) bool { return s.Serving }); other != nil {
				address = other.Address
			}
		}
		return dial(ctx, network, address)
	}
}
