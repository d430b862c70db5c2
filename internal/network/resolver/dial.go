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
	if service, isService := ServiceName(address); isService { // Targets has found no records
		targets, err := r.services.get(ctx, service, refreshWaitMax)
		if err != nil {
			return nil, &net.OpError{Op: "dial", Net: network, Err: err}
		}
		address = targets[0]
	}
	name, port, err := net.SplitHostPort(address)
	if _, parseErr := netip.ParseAddr(name); err != nil || name == "" || parseErr == nil || network != "tcp" {
		return dial(ctx, network, address)
	}
	addresses, err := r.addresses(ctx, name)
	if err != nil {
		return nil, &net.OpError{Op: "dial", Net: network, Err: err}
	}
	rotation, ok := ctx.Value(rotationKey{}).(*Rotation)
	if !ok {
		rotation = new(Rotation)
	}
	candidates := rotation.plan(addresses)
	nc, tried, err := race(ctx, candidates, func(ctx context.Context, a netip.Addr) (net.Conn, error) {
		return dial(ctx, network, net.JoinHostPort(a.String(), port))
	})
	rotation.record(tried)
	return nc, err
}

// candidate is an address, and how long it may be silent before the next one is tried as well.
type candidate struct {
	address   netip.Addr
	headStart time.Duration
}

func inOrder(addresses []netip.Addr, lead time.Duration) (candidates []candidate) {
	for _, a := range addresses {
		candidates = append(candidates, candidate{a, lead})
	}
	return candidates
}

// race tries the candidates in order, and starts the next one when an attempt fails or its head start has passed. It
// returns the first connection that succeeds, and the candidates up to and including the winner. If all attempts fail,
// it returns the error of the first candidate.
func race(ctx context.Context, candidates []candidate, attempt func(context.Context, netip.Addr) (net.Conn, error)) (net.Conn, []candidate, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	n := len(candidates)
	won, failed := make(chan int), make(chan struct{}, n)
	conns, errs := make([]net.Conn, n), make([]error, n)
	for started, failures := 0, 0; failures < n; {
		var next <-chan time.Time
		if i := started; i < n {
			started++
			next = time.After(candidates[i].headStart)
			go func() {
				conns[i], errs[i] = attempt(ctx, candidates[i].address)
				if errs[i] == nil {
					select {
					case won <- i:
						return
					case <-ctx.Done():
						_ = conns[i].Close()
						errs[i] = ctx.Err()
					}
				}
				failed <- struct{}{}
			}()
		}
		select {
		case i := <-won:
			return conns[i], candidates[:i+1], nil
		case <-failed:
			failures++
		case <-next:
		}
	}
	return nil, nil, errs[0]
}
