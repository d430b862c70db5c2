package resolver

import (
	"context"
	"errors"
	"net"
	"os"
)

// BlameMissingNames wraps a dialer for other servers; nil stands for Dial. If it cannot connect to a host whose name does
// not exist, the error is a *net.DNSError with advice, even if it has tried the last good addresses.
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

// blame wraps the failure of a dial in the error of the last lookup, if that has not found the name.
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

// WithAdvice adds the usual cause to the error for a server's name that does not exist, if this process runs in a pod of Kubernetes.
func WithAdvice(err error) error {
	missing := copyIfNotFound(err)
	if missing == nil || os.Getenv("KUBERNETES_SERVICE_HOST") == "" {
		return err
	}
	missing.Err += "; if that pod runs but is not ready, set publishNotReadyAddresses: true in its headless service"
	return missing
}

// copyIfNotFound also accepts a failure of the name server, which is its answer to a short name in a cluster without a route out.
func copyIfNotFound(err error) *net.DNSError {
	if lookup, ok := errors.AsType[*net.DNSError](err); ok && !lookup.IsTimeout {
		return new(*lookup)
	}
	return nil
}
