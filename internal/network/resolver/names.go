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
	// checkWaitMax is how long HasName waits for a current answer. A stale one could admit a retired
	// server, so this is enough for a distant name server.
	checkWaitMax = 500 * time.Millisecond
	// slowFor is how long further checks skip that wait, because an election makes several in a row.
	slowFor = 10 * time.Second
)

// HasName reports whether an IP address has a name that is wanted, and that resolves back to it. The
// owner of an address can give it any name.
//
// Certificates are checked with it. So earlier answers count only while the name service is slow or
// down, and not once it has said that a name does not exist.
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

// currentAnswer uses a cached answer only if the name service is slow or fails.
func currentAnswer[T any](ctx context.Context, r *resolver, c *cache[T], key string) []T {
	waitMax := checkWaitMax
	if slowAt := r.slowAt.Load(); slowAt != nil && time.Since(*slowAt) < slowFor {
		waitMax = refreshWaitMax
	}
	began := time.Now()
	answer, _ := c.get(ctx, key, waitMax) // without one, no name counts
	if time.Since(began) >= checkWaitMax {
		r.slowAt.Store(new(time.Now()))
	}
	return answer
}

// withEmptyAnswers turns "not found" into an empty answer, which replaces the cached one.
func withEmptyAnswers[T any](lookUp lookupFunc[T]) lookupFunc[T] {
	return func(ctx context.Context, key string) ([]T, error) {
		found, err := lookUp(ctx, key)
		if len(found) > 0 { // an error is then about further, malformed names
			return found, nil
		}
		if failure, ok := errors.AsType[*net.DNSError](err); err == nil || ok && failure.IsNotFound {
			return []T{}, nil
		}
		return nil, err
	}
}
