package server

import (
	"net"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/internal/socket"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// proxies are those at a server's ports for clients, the usual one and one for TLS.
type proxies struct {
	open, encrypted   *proxy
	endHTTP, endAdmin func()
}

// openProxies opens the ports. Even with an error, some may be open.
func openProxies(c *config.Config, o *node.Options) (r proxies, err error) {
	refusals := newRefusals(o.Log)
	r.open, err = openProxy(o.ClientAddress, &proxy{words: o.FourLetterWords, conf: o.Conf, self: statusOf(o),
		silent: o.TLS.Required, refusals: refusals})
	if err == nil && o.TLS.Config != nil && o.TLS.Address != "" {
		r.encrypted, err = openProxy(o.TLS.Address, &proxy{silent: true, refusals: refusals})
	}
	if err == nil {
		r.endHTTP, err = r.open.serveHTTP(o)
	}
	if err == nil {
		r.endAdmin = serveWaitingAdmin(c, o.Log)
	}
	return r, err
}

// changed takes note of ZooKeeper's tree.
func (r proxies) changed(s replace.Summary) {
	r.open.tree.Store(&s)
	r.open.rights.set(s.Networks)
	if r.encrypted != nil {
		r.encrypted.rights.set(s.Networks)
	}
}

func (r proxies) say(why string) { r.open.say(why) }

// passOn lets another server serve the clients; 0 for none. principal is this server's for Kerberos.
func (r proxies) passOn(o *node.Options, id zxid.ServerID, principal string) {
	var open, secured *upstream
	for _, m := range o.Members {
		if m.ID != id {
			continue
		}
		plain, encrypted := clientAddresses(o, m.Row, m.ServerAddress)
		open = newUpstream(plain)
		if r.encrypted != nil {
			secured = newUpstream(encrypted)
		}
		open.noTickets = isOwnPrincipal(principal, rowHost(ownMember(o).Row), rowHost(m.Row))
		if !r.open.silent {
			own, _ := clientAddresses(o, ownMember(o).Row, ownMember(o).ServerAddress)
			open.verified = make(chan struct{})
			defer func() { go open.verify(own) }() // when this server answers as a follower, because it may ask itself
		}
	}
	r.open.passOnTo(open)
	if r.encrypted != nil {
		r.encrypted.passOnTo(secured)
	}
}

// rowHost returns the host of a server line.
func rowHost(row string) string {
	at, _ := wire.ParseEnsembleServer("server.1=" + row) // it was made from valid settings
	return at.Host
}

// clientAddresses returns where clients connect to another server. If its row does not say so, zoo.cfg has the port for
// clients in clientPort, which is usually the same on all servers, as secureClientPort is.
func clientAddresses(o *node.Options, row, serverAddress string) (plain, encrypted string) {
	host, _, _ := net.SplitHostPort(serverAddress)
	_, port, _ := net.SplitHostPort(o.ClientAddress)
	plain = net.JoinHostPort(host, port)
	if at, err := wire.ParseEnsembleServer("server.1=" + row); err == nil && at.ClientPort != 0 {
		plain = at.ClientAddress()
	}
	_, port, _ = net.SplitHostPort(o.TLS.Address)
	return plain, net.JoinHostPort(host, port)
}

// close ends the proxies. It closes their ports, except those where the server will accept clients.
func (r proxies) close(o *node.Options, starts bool) {
	o.Opened = make(map[string]*socket.Listener)
	for _, w := range []*proxy{r.open, r.encrypted} {
		if w == nil {
			continue
		}
		if l := w.close(starts && (w.address == o.ClientAddress || w.address == o.TLS.Address)); l != nil {
			o.Opened[w.address] = l
		}
	}
	for _, end := range []func(){r.endHTTP, r.endAdmin} {
		if end != nil {
			end()
		}
	}
}
