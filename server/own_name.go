package server

import (
	"context"
	"net"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/wording"
	"github.com/zabkeeper/zabkeeper/internal/network/loopback"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/wait"
	"github.com/zabkeeper/zabkeeper/node/engine"
)

// peerListenHost returns the host name or address at which a server listens for other servers, or "" for all addresses.
func peerListenHost(m engine.Member) string {
	host, _, _ := net.SplitHostPort(m.ElectionAddress)
	return host
}

// lookupEvery is how often a server looks up its own name.
const lookupEvery = time.Second

// awaitOwnDNSName waits until DNS has an address for this server's own name. A container can start before its name is in
// DNS.
func awaitOwnDNSName(ctx context.Context, host string, lookup func(context.Context, string) ([]string, error), log zerolog.Logger) {
	for attempt := 0; host != "" && ctx.Err() == nil; attempt++ {
		addresses, err := lookup(ctx, host)
		if err == nil {
			reachable := slices.ContainsFunc(addresses, func(a string) bool { return !net.ParseIP(a).IsLoopback() })
			if attempt == 0 && net.ParseIP(host) == nil && !loopback.Is(host) && !reachable {
				log.Warn().Str("host", host).Strs("addresses", addresses).Msg("this server's own name is a loopback address, at " +
					"which other machines cannot reach it: correct /etc/hosts, " +
					"add --all-addresses if it has a node table, or else set " + wording.ListenOnAll +
					`. That setting does not move the client port, so also give that an address without a host, such as client_address = ":2181"`)
			}
			return
		}
		if attempt == 0 {
			log.Warn().Err(resolver.WithAdvice(err)).Msg("waiting until this server's own name has an address")
		}
		wait.For(lookupEvery, ctx.Done())
	}
}

// staleLookupsMax lets a pod wait twice as long as Kubernetes' DNS servers usually cache an address.
const staleLookupsMax = 60

// awaitPodAddress waits while this server's own name still resolves to the address of the previous pod, where the
// server could not listen. After staleLookupsMax lookups it gives up, and the attempt to listen reports the error.
func awaitPodAddress(ctx context.Context, host string, isStale func(context.Context, string) bool, log zerolog.Logger) {
	for attempt := 0; attempt < staleLookupsMax && ctx.Err() == nil && isStale(ctx, host); attempt++ {
		if attempt == 0 {
			log.Warn().Str("host", host).Msg("waiting until this server's own name has the address of this pod")
		}
		wait.For(lookupEvery, ctx.Done())
	}
}
