package resolver

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// Stack says which kinds of address a port accepts if it listens on all addresses.
type Stack uint8

// The stacks.
const (
	DualStack Stack = iota
	IPv4Stack       // an address that is written as IPv6 still has that kind
)

// Listen is net.Listen over TCP with the addresses of Lookup.
func Listen(address string) (net.Listener, error) { return DualStack.Listen(address) }

// ListenContext is Listen with a context for the lookup.
func ListenContext(ctx context.Context, address string) (net.Listener, error) {
	return DualStack.ListenWith(ctx, new(net.ListenConfig), address)
}

// Listen is like the function Listen, on this stack.
func (s Stack) Listen(address string) (net.Listener, error) {
	return s.ListenWith(context.Background(), new(net.ListenConfig), address)
}

// ListenWith is Listen with the options of config.
func (s Stack) ListenWith(ctx context.Context, config *net.ListenConfig, address string) (net.Listener, error) {
	at, err := ListenAddress(ctx, address)
	if err != nil {
		return nil, &net.OpError{Op: "listen", Net: "tcp", Err: err}
	}
	network := "tcp"
	if s == IPv4Stack && (at.IP == nil || at.IP.To4() != nil) {
		network = "tcp4"
	}
	return config.Listen(ctx, network, at.String())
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
