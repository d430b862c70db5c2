package server

import (
	"context"
	"crypto/tls"
	"net/http"
	"strings"

	"github.com/zabkeeper/zabkeeper/internal/socket"
	"github.com/zabkeeper/zabkeeper/migration/replace"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// proxies are those at a server's ports for clients, the usual one and one for TLS.
type proxies struct {
	open, encrypted *proxy
	tls             *tls.Config // nil without TLS for clients
}

// openProxies opens the ports. Even with an error, some may be open.
func (p *Plan) openProxies(o *node.Options, ports *ports) (r proxies, err error) {
	refusals := newRefusals(o.Log)
	open := &proxy{self: p.status(), tlsOnly: o.TLS.Required, refusals: refusals}
	if r.tls = o.TLS.Config; o.TLS.Required || o.TLS.Unified {
		open.tls = r.tls
	}
	r.open, err = openProxy(o.ClientAddress, open, o.Monitor())
	if err == nil && r.tls != nil && o.TLS.Address != "" {
		r.encrypted, err = openProxy(o.TLS.Address, &proxy{tls: r.tls, tlsOnly: true, monitor: open.monitor, refusals: refusals}, o.Monitor())
	}
	if err == nil {
		err = ports.metrics.serve(r.open.monitor.Handler())
	}
	if err != nil {
		return r, err
	}
	if err := ports.admin.serve(standInAdmin(r.open.monitor, p.Config.Admin.Commands)); err != nil {
		o.Log.Error().Err(err).Msg("the server runs without its admin commands, because the ensemble needs it")
	}
	return r, nil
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

// passOn lets another server serve the clients; 0 for none.
func (r proxies) passOn(p *Plan, id zxid.ServerID) {
	var to *upstream
	if m := p.Table.Row(uint32(id)); m != nil {
		row := *m
		plain, encrypted := p.clientAddresses(m)
		to = newUpstream(plain, func(ctx context.Context) passage { return p.passageTo(ctx, &row, r.tls, true) })
		if to.id = id; r.encrypted != nil {
			to.secureAddress = encrypted
		}
	}
	r.open.passOnTo(to)
	if r.encrypted != nil {
		r.encrypted.passOnTo(to)
	}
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
}

// standInAdmin answers the admin commands. The web page needs a node.
func standInAdmin(m *monitor.Monitor, path string) http.Handler {
	commands := m.Commands(path, monitor.Trees{})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, path) {
			http.Error(w, monitor.ErrStandIn.Error(), http.StatusServiceUnavailable)
			return
		}
		commands.ServeHTTP(w, r)
	})
}
