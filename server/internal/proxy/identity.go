package proxy

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// The ZooKeeper that leads sees this server's address instead of the client's. Where that would change a client's rights,
// this server rejects the client, so that it connects to a ZooKeeper directly.

// ipACLGuard keeps clients from getting the rights of this server's address, or losing those of their own.
type ipACLGuard struct {
	mu       sync.Mutex
	networks []netip.Prefix // the networks that ACLs name
	routes   map[*route]bool
}

// route is a client's connection through this server.
type route struct {
	client, proxied netip.Addr // its own address, and the one that the ZooKeeper sees
	disconnect      func(netip.Prefix)
}

func addressOf(a net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(a.String()) // after an error, the address is zero, and no network contains it
	return at.Addr().Unmap().WithZone("")
}

// disconnectIfRightsDiffer disconnects the route if a network contains only one of its two addresses, and reports whether the route may
// stay. The caller must hold a.mu.
func (a *ipACLGuard) disconnectIfRightsDiffer(r *route) bool {
	i := slices.IndexFunc(a.networks, func(n netip.Prefix) bool { return n.Contains(r.client) != n.Contains(r.proxied) })
	if i >= 0 {
		delete(a.routes, r)
		r.disconnect(a.networks[i])
	}
	return i < 0
}

// admitRoute registers a route and reports whether it may be used. It is disconnected as soon as that changes.
func (a *ipACLGuard) admitRoute(r *route) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.routes[r] = true
	return a.disconnectIfRightsDiffer(r)
}

func (a *ipACLGuard) remove(r *route) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.routes, r)
}

// enforceNetworks replaces the networks.
func (a *ipACLGuard) enforceNetworks(networks []netip.Prefix) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Equal(networks, a.networks) {
		return
	}
	a.networks = networks
	for r := range a.routes {
		a.disconnectIfRightsDiffer(r)
	}
}
