package server

import (
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/zabkeeper/zabkeeper/wire"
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
	if a.routes == nil {
		a.routes = make(map[*route]bool)
	}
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

// isOwnPrincipal reports whether a Kerberos principal names this machine, and not the other one. Then tickets for this server are useless there.
func isOwnPrincipal(principal, ownHost, otherHost string) bool {
	name, _, _ := strings.Cut(principal, "@")
	_, instance, _ := strings.Cut(name, "/")
	names := func(host string) bool {
		short, _, _ := strings.Cut(instance, ".")
		return instance != "" && (strings.EqualFold(host, instance) || strings.EqualFold(host, short))
	}
	machine, _ := os.Hostname()
	return (names(ownHost) || names(machine)) && !names(otherHost) && ownHost != otherHost
}

var errTicket = errors.New("the client has sent a Kerberos ticket")

// ticketFilter is a client's connection that fails instead of delivering a Kerberos ticket. A client whose login is refused gives up
// for good, but one that loses its connection tries the next server.
type ticketFilter struct {
	net.Conn
	found func()

	head      []byte // of the current frame
	rest      int    // its bytes after that
	connected bool   // the first frame, which has another format, has ended
}

// ticketAt is where a SASL request has its token: after the frame's length, the header, and the token's length.
const ticketAt = 16

func (f *ticketFilter) Read(p []byte) (int, error) {
	const gssTag = 0x60
	n, err := f.Conn.Read(p)
	for b := p[:n]; len(b) > 0; {
		if len(f.head) <= ticketAt {
			f.head, b, f.rest = append(f.head, b[0]), b[1:], f.rest-1
			if len(f.head) == wire.FrameHeaderBytes {
				f.rest = int(binary.BigEndian.Uint32(f.head))
			}
			if len(f.head) > ticketAt && f.connected && wire.OpCode(binary.BigEndian.Uint32(f.head[8:])) == wire.OpSASL && f.head[ticketAt] == gssTag {
				f.found()
				return 0, errTicket
			}
		} else {
			skipped := min(len(b), f.rest)
			b, f.rest = b[skipped:], f.rest-skipped
		}
		if len(f.head) >= wire.FrameHeaderBytes && f.rest <= 0 {
			f.head, f.connected = f.head[:0], true
		}
	}
	return n, err
}
