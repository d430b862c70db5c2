package server

import (
	"net"
	"net/netip"
	"slices"
	"sync"
)

// The ZooKeeper that leads takes this server for the client. Where that would change who a client is, this server turns the client
// away, so that it connects to a ZooKeeper itself.

// addressRights keeps clients from getting the rights of this server's address, or losing those of their own.
type addressRights struct {
	mu       sync.Mutex
	networks []netip.Prefix // in access lists
	routes   map[*route]bool
}

// route is a client's way through this server.
type route struct {
	client, seen netip.Addr // its own address, and the one that the ZooKeeper sees
	cut          func(netip.Prefix)
}

func addressOf(a net.Addr) netip.Addr {
	at, _ := netip.ParseAddrPort(a.String()) // no network contains the zero value
	return at.Addr().Unmap().WithZone("")
}

// check cuts the route if a network has only one of its two addresses. mu is held.
func (a *addressRights) check(r *route) bool {
	i := slices.IndexFunc(a.networks, func(n netip.Prefix) bool { return n.Contains(r.client) != n.Contains(r.seen) })
	if i >= 0 {
		delete(a.routes, r)
		r.cut(a.networks[i])
	}
	return i < 0
}

// add reports whether a route may be used. It is cut as soon as it may not.
func (a *addressRights) add(r *route) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	a.routes[r] = true
	return a.check(r)
}

func (a *addressRights) remove(r *route) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.routes, r)
}

// set replaces the networks.
func (a *addressRights) set(networks []netip.Prefix) {
	a.mu.Lock()
	defer a.mu.Unlock()
	if slices.Equal(networks, a.networks) {
		return
	}
	a.networks = networks
	for r := range a.routes {
		a.check(r)
	}
}
