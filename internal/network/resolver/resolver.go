// Package resolver connects to hosts by name, even while DNS is slow or down.
//
// Every use of a name starts a lookup in the background, unless one is running. A lookup outlives its caller's
// deadline, because a resolver waits for seconds before it tries the next DNS server. Callers wait for the whole lookup
// only if the name has never had an address. Otherwise they wait briefly, and then use the last good addresses. The
// package caches those separately for IPv4 and IPv6, in one cache for the whole process.
package resolver

import (
	"context"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"
)

type resolver struct {
	cache[netip.Addr]
	services cache[string] // the targets of SRV records

	// For HasName:
	names     cache[string]
	confirmed cache[netip.Addr]
	slowAt    atomic.Pointer[time.Time] // when a check last waited for checkWaitMax
}

var defaultResolver = &resolver{
	lookUp: lookUpAddresses, complete: familyLookup(lookUpFamily).complete,
	services:  cache[string]{lookUp: LookupService},
	names:     cache[string]{lookUp: withEmptyAnswers(lookUpNames)},
	confirmed: cache[netip.Addr]{lookUp: withEmptyAnswers(lookUpAddresses), complete: familyLookup(lookUpFamily).complete},
}

func lookUpAddresses(ctx context.Context, host string) (addresses []netip.Addr, err error) {
	found, err := net.DefaultResolver.LookupIPAddr(ctx, host)
	for _, a := range found {
		if ip, ok := netip.AddrFromSlice(a.IP); ok {
			addresses = append(addresses, ip.Unmap().WithZone(a.Zone))
		}
	}
	return addresses, err
}

func lookUpNames(ctx context.Context, address string) ([]string, error) {
	return net.DefaultResolver.LookupAddr(ctx, address)
}

// Report makes the package call f when lookups of a name with known addresses begin to fail, and again, with a nil
// error, when they recover.
func Report(f func(host string, err error)) {
	defaultResolver.mu.Lock()
	defer defaultResolver.mu.Unlock()
	defaultResolver.report = f
}

// Lookup returns the addresses of a host, which the caller must not change. Its errors are of type *net.DNSError.
func Lookup(ctx context.Context, host string) ([]netip.Addr, error) {
	return defaultResolver.addresses(ctx, host)
}

// LookupHost is Lookup with the addresses as text.
func LookupHost(ctx context.Context, host string) (addresses []string, err error) {
	found, err := Lookup(ctx, host)
	for _, a := range found {
		addresses = append(addresses, a.String())
	}
	return addresses, err
}

// Await waits until each HOST:PORT has been looked up once. Commands call it first, so that slow DNS does not use up
// their timeout for the servers.
func Await(ctx context.Context, addresses ...string) {
	var all sync.WaitGroup
	for _, a := range addresses {
		if _, isService := ServiceName(a); isService {
			continue
		}
		if name, _, err := net.SplitHostPort(a); err == nil && name != "" && !defaultResolver.tried(name) {
			all.Go(func() { _, _ = Lookup(ctx, name) }) // Dial reports the error
		}
	}
	all.Wait()
}

// Prefetch looks up each HOST:PORT in the background, so that a later Dial need not wait.
func Prefetch(addresses ...string) {
	ended, cancel := context.WithCancel(context.Background())
	// With a canceled context, Await returns at once, and the lookups continue in the background.
	cancel()
	Await(ended, addresses...)
}

func (r *resolver) addresses(ctx context.Context, name string) ([]netip.Addr, error) {
	if a, err := netip.ParseAddr(name); err == nil {
		return []netip.Addr{a.Unmap()}, nil
	}
	return r.get(ctx, name, refreshWaitMax)
}
