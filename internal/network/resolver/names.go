package resolver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
	"time"
)

const (
	// checkWaitMax is how long HasName waits for a fresh DNS result. A stale result could admit a retired server, so
	// the wait is long enough for a distant DNS server.
	checkWaitMax = 500 * time.Millisecond
	// slowFor is how long HasName skips that wait after a lookup has exceeded it. An election causes several checks in
	// a row, and their waits would add up.
	slowFor = 10 * time.Second
)

// HasName reports whether reverse DNS gives an IP address a name that the function 'wanted' accepts, and that name
// resolves back to the address. The second lookup is needed because the owner of an address can give it any name.
//
// Certificate checks rely on HasName. So it uses cached results only while DNS is slow or down, and never after DNS has
// said that a name does not exist.
func HasName(ctx context.Context, address string, wanted func(name string) bool) bool {
	return defaultResolver.hasName(ctx, address, wanted)
}

func (r *resolver) hasName(ctx context.Context, address string, wanted func(string) bool) bool {
	ip, err := netip.ParseAddr(address)
	if err != nil {
		return false
	}
	names := currentAnswer(ctx, r, &r.names, address)
	for _, name := range names {
		if !wanted(strings.TrimSuffix(name, ".")) {
			continue
		}
		addresses := currentAnswer(ctx, r, &r.confirmed, name)
		if slices.Contains(addresses, ip.Unmap()) {
			return true
		}
	}
	return false
}

// currentAnswer looks up key. It falls back to the cached result only if DNS is slow or fails.
func currentAnswer[T any](ctx context.Context, r *resolver, c *cache[T], key string) []T {
	waitMax := checkWaitMax
	if slowAt := r.slowAt.Load(); slowAt != nil && time.Since(*slowAt) < slowFor {
		waitMax = refreshWaitMax
	}
	began := time.Now()
	answer, _ := c.get(ctx, key, waitMax) // without a result, no name matches
	if time.Since(began) >= checkWaitMax {
		r.slowAt.Store(new(time.Now()))
	}
	return answer
}

// withEmptyAnswers turns "not found" into an empty result, which replaces the cached one.
func withEmptyAnswers[T any](lookUp lookupFunc[T]) lookupFunc[T] {
	return func(ctx context.Context, key string) ([]T, error) {
		found, err := lookUp(ctx, key)
		// If the lookup found something, any error concerns only other names in the answer, which were malformed.
		if len(found) > 0 {
			return found, nil
		}
		if failure, ok := errors.AsType[*net.DNSError](err); err == nil || ok && failure.IsNotFound {
			return []T{}, nil
		}
		return nil, err
	}
}
