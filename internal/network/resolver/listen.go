package resolver

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// Listen is net.Listen over TCP with the addresses of Lookup.
func Listen(address string) (net.Listener, error) {
	return ListenContext(context.Background(), address)
}

// ListenContext is Listen with a context for the lookup.
func ListenContext(ctx context.Context, address string) (net.Listener, error) {
	return ListenWith(ctx, new(net.ListenConfig), address)
}

// ListenWith is Listen with the options of config.
func ListenWith(ctx context.Context, config *net.ListenConfig, address string) (net.Listener, error) {
	at, err := ListenAddress(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	return config.Listen(ctx, "tcp", at.String())
}

// ListenAddress is net.ResolveTCPAddr with the addresses of Lookup. Like ResolveTCPAddr, it prefers IPv4.
func ListenAddress(ctx context.Context, address string) (*net.TCPAddr, error) {
	if name, port, _ := net.SplitHostPort(address); name != "" {
		found, err := Lookup(ctx, name)
		if err != nil {
			return nil, err
		}
		preferred := max(0, slices.IndexFunc(found, netip.Addr.Is4))
		address = net.JoinHostPort(found[preferred].String(), port)
	}
	return net.ResolveTCPAddr("tcp", address)
}
