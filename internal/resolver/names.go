package resolver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"slices"
	"strings"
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
	names, _ := r.names.get(ctx, address)
	for _, name := range names {
		if !wanted(strings.TrimSuffix(name, ".")) {
			continue
		}
		addresses, _ := r.confirmed.get(ctx, name)
		if slices.Contains(addresses, ip.Unmap()) {
			return true
		}
	}
	return false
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
