package resolver

import (
	"context"
	"errors"
	"net"
	"os"
)

// BlameMissingNames wraps a dialer that connects to other servers; nil stands for Dial. If the dial fails and the
// host's name is not in DNS, the wrapper returns a *net.DNSError with advice. It does so even if the dial used the last
// good addresses from the cache.
func BlameMissingNames(dial dialer) func(ctx context.Context, network, address string) (net.Conn, error) {
	if dial == nil {
		dial = Dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" { // a failure of TLS is not the name's fault
			name, _, _ := net.SplitHostPort(address) // a malformed address was never looked up
			err = &net.OpError{Op: op.Op, Net: op.Net, Addr: op.Addr, Err: WithAdvice(defaultResolver.blame(name, op.Err))}
		}
		return conn, err
	}
}

// blame returns the error of the last lookup, wrapped around the failure of a dial, if that lookup did not find the
// name. Otherwise it returns the failure unchanged.
func (r *resolver) blame(name string, failure error) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if h := r.hosts[name]; h != nil {
		if missing := copyIfNotFound(h.err); missing != nil {
			missing.UnwrapErr = failure
			return missing
		}
	}
	return failure
}

// WithAdvice adds the usual cause to a "name not found" error for a server, if this process runs in a Kubernetes pod.
func WithAdvice(err error) error {
	missing := copyIfNotFound(err)
	if missing == nil || os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return err
	}
	missing.Err += "; if that pod runs but is not ready, set publishNotReadyAddresses: true in its headless service"
	return missing
}

// copyIfNotFound returns a copy of the DNS error in err, or nil if there is none or it is a timeout. A failure of the
// DNS server counts as "not found" too. In a Kubernetes cluster that has no route to the outside, the lookup of an
// unknown short name ends with such a failure.
func copyIfNotFound(err error) *net.DNSError {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && !lookup.IsTimeout {
		return new(*lookup)
	}
	return nil
}
