package resolver

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// Refresh waits up to the given timeout for a new lookup of HOST:PORT. Dial by itself waits so briefly that it may
// still use the old addresses after the name has changed.
func Refresh(ctx context.Context, timeout time.Duration, address string) {
	name, _, _ := net.SplitHostPort(address) // Dial reports a malformed address
	if _, err := netip.ParseAddr(name); err == nil || name == "" {
		return
	}
	defaultResolver.mu.Lock()
	done := defaultResolver.startLookup(name).done
	defaultResolver.mu.Unlock()
	select {
	case <-done:
	case <-time.After(timeout):
	case <-ctx.Done():
	}
}
