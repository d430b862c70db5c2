package join

import (
	"fmt"
	"net"
	"strconv"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/network/resolver"
	"github.com/zabkeeper/zabkeeper/internal/network/socket"
	"github.com/zabkeeper/zabkeeper/node"
)

// Ports keeps the ports of a joining server open, from before the server stores their numbers until its node uses
// them. Otherwise another program could take a port in between, and every start would fail. The zero value holds no
// ports.
type Ports struct {
	peers   map[string]net.Listener // by address
	clients map[string]*socket.Listener
}

// reserve opens the ports of a row at the given host. If another program has taken a port since it was chosen, it picks
// a free port and updates the row. If the ports are required, because the user has named them, it returns an error
// instead.
func (h *Ports) reserve(own *config.Row, host string, required bool) error {
	h.peers = map[string]net.Listener{}
	for _, port := range []*uint16{&own.ElectionPort, &own.LeaderPort} {
		l, err := listenPreferring(resolver.Listen, host, int(*port), required)
		if err != nil {
			return err
		}
		*port = portOf(l)
		h.peers[addressAt(host, int(*port))] = l
	}
	l, err := listenPreferring(socket.Listen, host, int(own.ClientPort), required)
	if err != nil {
		return err
	}
	own.ClientPort = portOf(l)
	h.clients = map[string]*socket.Listener{addressAt(host, int(own.ClientPort)): l}
	return nil
}

// claimElectionPort opens the server_port of a stopped server, so that only one of several simultaneous starts becomes that server.
// It returns false if it cannot open the port. If the row is nil, there is nothing to claim, and it returns true.
func (h *Ports) claimElectionPort(own *config.Row, host string) bool {
	if own == nil {
		return true
	}
	address := addressAt(host, int(own.ElectionPort))
	l, err := resolver.Listen(address)
	if err != nil {
		return false
	}
	h.peers = map[string]net.Listener{address: l}
	return true
}

// PassToNode passes the open ports to a node. It closes a port instead if the settings make the node listen at a different
// address.
func (h *Ports) PassToNode(o *node.Options) {
	o.PeerPorts = h.peers
	for address, l := range h.peers {
		if own := o.OwnMember(); address != own.ElectionAddress && address != own.LeaderAddress {
			_ = l.Close() // it has accepted nothing
		}
	}
	for address, l := range h.clients {
		if address == o.ClientAddress {
			o.Opened = h.clients
		} else {
			_ = l.Close() // it has accepted nothing
		}
	}
}

// Release closes the ports. It does no harm if the node has already closed them.
func (h *Ports) Release() {
	for _, l := range h.peers {
		_ = l.Close()
	}
	for _, l := range h.clients {
		_ = l.Close()
	}
	*h = Ports{}
}

func addressAt(host string, port int) string { return net.JoinHostPort(host, strconv.Itoa(port)) }

func portOf(l net.Listener) uint16 { return l.Addr().(*net.TCPAddr).AddrPort().Port() }

// choosePorts sets the three ports of a row. It keeps each port open until it has all three, because the system could
// otherwise offer the same free port twice.
func choosePorts(own *config.Row, host string, wanted []int, required bool) error {
	for i, chosen := range []*uint16{&own.ElectionPort, &own.LeaderPort, &own.ClientPort} {
		l, err := listenPreferring(resolver.Listen, host, wanted[i], required)
		if err != nil {
			return err
		}
		*chosen = portOf(l)
		defer l.Close() //nolint:errcheck // it has accepted nothing
	}
	return nil
}

// listenPreferring listens on the given port if possible. If that fails, it returns the error if the port is required,
// and otherwise listens on any free port.
func listenPreferring[L net.Listener](listen func(address string) (L, error), host string, port int, required bool) (L, error) {
	l, err := listen(addressAt(host, port))
	if err != nil && required {
		return l, fmt.Errorf("--ports: %w", err)
	}
	if err != nil {
		if l, err = listen(addressAt(host, 0)); err != nil {
			return l, fmt.Errorf("--host %s: %w", host, err)
		}
	}
	return l, nil
}
