package server

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
)

// stackLookupTimeout keeps slow DNS from delaying a start.
const stackLookupTimeout = 5 * time.Second

// ipStacks applies Java's preferIPv4Stack to the ports for clients and HTTP, and to those for servers, which listen at
// the given address. The latter keep IPv6 if a member has no other address, because it could not reach them.
func (p *Plan) ipStacks(electionAddress string, log zerolog.Logger) (clients, servers resolver.Stack) {
	if !p.Config.PreferIPv4 {
		return resolver.DualStack, resolver.DualStack
	}
	if own, _, err := net.SplitHostPort(electionAddress); err != nil || !isWildcard(own) {
		return resolver.IPv4Stack, resolver.IPv4Stack
	}
	ctx, cancel := context.WithTimeout(context.Background(), stackLookupTimeout)
	defer cancel()
	for _, r := range p.Table.Rows {
		resolver.Prefetch(r.ElectionAddress())
	}
	for _, r := range p.Table.Rows {
		found, _ := resolver.Lookup(ctx, r.Host) // a name without an address needs no stack
		if len(found) > 0 && !slices.ContainsFunc(found, netip.Addr.Is4) {
			log.Warn().Str("host", r.Host).Msg("despite preferIPv4Stack, the ports for servers accept IPv6, because a member has no other address")
			return resolver.IPv4Stack, resolver.DualStack
		}
	}
	return resolver.IPv4Stack, resolver.IPv4Stack
}
