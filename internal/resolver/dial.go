package resolver

import (
	"context"
	"net"
	"net/netip"
	"time"
)

// headStart is how long an address may be silent before the next one is tried as well (RFC 8305).
const headStart = 250 * time.Millisecond

// Dial is net.Dialer.DialContext with the addresses of Lookup.
func Dial(ctx context.Context, network, address string) (net.Conn, error) {
	return DialWith(ctx, new(net.Dialer), network, address)
}

// DialWith is Dial with the options of d.
func DialWith(ctx context.Context, d *net.Dialer, network, address string) (net.Conn, error) {
	return defaultResolver.dial(ctx, d.DialContext, network, address)
}

// DialWithin is Dial over TCP with a timeout.
func DialWithin(ctx context.Context, timeout time.Duration, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return Dial(ctx, "tcp", address)
}

type connectTimeoutKey struct{}

// WithConnectTimeout limits each Dial with the returned context. It does not limit what a dialer does after that, such as a TLS handshake.
func WithConnectTimeout(ctx context.Context, timeout time.Duration) context.Context {
	return context.WithValue(ctx, connectTimeoutKey{}, timeout)
}

type dialer func(ctx context.Context, network, address string) (net.Conn, error)

func (r *resolver) dial(ctx context.Context, dial dialer, network, address string) (net.Conn, error) {
	if timeout, limited := ctx.Value(connectTimeoutKey{}).(time.Duration); limited {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	name, port, err := net.SplitHostPort(address)
	if _, parseErr := netip.ParseAddr(name); err != nil || name == "" || parseErr == nil || network != "tcp" {
		return dial(ctx, network, address)
	}
	addresses, err := r.addresses(ctx, name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	return race(ctx, len(addresses), func(ctx context.Context, i int) (net.Conn, error) {
		return dial(ctx, network, net.JoinHostPort(addresses[i].String(), port))
	})
}

// race returns the first of n attempts that succeeds, or else the error of attempt 0, which has the preferred address.
func race(ctx context.Context, n int, attempt func(context.Context, int) (net.Conn, error)) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	won, failed, errs := make(chan net.Conn), make(chan struct{}, n), make([]error, n)
	for started, failures := 0, 0; failures < n; {
		var next <-chan time.Time
		if i := started; i < n {
			started, next = i+1, time.After(headStart)
			go func() {
				var nc net.Conn
				if nc, errs[i] = attempt(ctx, i); errs[i] == nil {
					select {
					case won <- nc:
						return
					case <-ctx.Done():
						_, errs[i] = nc.Close(), ctx.Err()
					}
				}
				failed <- struct{}{}
			}()
		}
		select {
		case nc := <-won:
			return nc, nil
		case <-failed:
			failures++
		case <-next:
		}
	}
	return nil, errs[0]
}
