package server

import (
	"fmt"
	"net"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/security/policy"
	"github.com/zabkeeper/zabkeeper/internal/system/loglimit"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/server/internal/encryption"
	"github.com/zabkeeper/zabkeeper/server/page"
)

// servesWebPage reports whether the admin port has the web page. ZooKeeper's admin port shows no data, so firewalls often
// leave it open. A zoo.cfg therefore enables only the commands.
func (p *Plan) servesWebPage() bool { return !p.hasZooCfg() || p.flags.Admin != "" }

// preserveAdminHTTPS applies --admin to the HTTPS port of a zoo.cfg if both have the same number, so that asking for the web
// page does not undo admin.forceHttps. Call it after Plan.applyFlags. allowsPlain is what the zoo.cfg says.
func (p *Plan) preserveAdminHTTPS(allowsPlain bool) {
	c := p.Config
	_, asked, _ := net.SplitHostPort(p.flags.Admin)
	if _, secure, err := net.SplitHostPort(c.AdminTLS.Address); err != nil || asked != secure {
		return
	}
	c.AdminTLS.Address = p.flags.Admin
	if !allowsPlain {
		c.Admin.Address = ""
	}
}

// serveAdmin serves the web page and the admin commands until the server stops, if the settings enable them.
func (p *process) serveAdmin(port *httpPort, n *node.Node) error {
	c := p.Config
	others, err := encryption.ClientDialer(c)
	// Only warn: the server itself works without this dialer, so the error must not keep it from starting.
	if err != nil {
		port.log.Warn().Err(err).Msg("the web page cannot use TLS to ask the other servers; check the files in [tls]")
	}
	site := page.New(page.Options{
		Admit:    func(r *http.Request) (page.Browser, error) { return n.AdmitWebClient(r) },
		Status:   n.DialInternal,
		Others:   others,
		Sessions: n.SessionReporter(),
		Serves:   n.ServesReadWrite,
		Write:    c.Admin.Write,

		FrameBytesMax: c.FrameBytesMax,
	})
	mux := http.NewServeMux()
	served := "serving admin commands"
	if p.servesWebPage() {
		mux.Handle("/", site)
		served = "serving the web page and admin commands"
	} else {
		mux.HandleFunc("/", func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, "this port has only the admin commands, at "+c.Admin.Commands+"; for the web page, start the server "+
				"with --admin HOST:PORT, or a container with ZABKEEPER_ADMIN=HOST:PORT", http.StatusNotFound)
		})
	}
	commands := n.AdminCommandHandler(c.Admin.Commands, snapshotAndRestoreCommands(c, n))
	mux.Handle(c.Admin.Commands, commands)
	mux.Handle(c.Admin.Commands+"/", commands)
	for _, name := range monitor.ListingZnodes {
		mux.Handle(path.Join(c.Admin.Commands, name), site.RequireAdmission(len(c.EnforceAuth) > 0, commands))
	}
	go func() {
		<-n.Done()
		site.Close()
	}()
	if err := port.serveOrSwapHandler(logOutOnPolicyChange(p.policy, site.Close, mux)); err != nil {
		return err
	}
	for _, l := range port.listeners {
		port.log.Info().Stringer("address", l.Addr()).Msg(served)
	}
	return nil
}

// logOutOnPolicyChange calls logOut before the first request after users or passwords have changed. The page keeps a session
// for each login as long as requests use it. Without logOut, a password that was removed could therefore work forever.
func logOutOnPolicyChange(current *policy.Current, logOut func(), next http.Handler) http.Handler {
	var mu sync.Mutex
	last := current.Load()
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		mu.Lock()
		if now := current.Load(); now != last {
			if !now.SameLogins(last) {
				logOut()
			}
			last = now
		}
		mu.Unlock()
		next.ServeHTTP(w, r)
	})
}

// guardAgainstDNSRebinding protects a port on loopback from DNS rebinding: another site could make its name point to this machine, and
// then use a local browser to read data that is meant only for this machine. Requests with a login are checked too,
// because such a site can invent a login. The last arguments are the server's own addresses. Their host names are
// allowed, because the operator has chosen them.
func guardAgainstDNSRebinding(next http.Handler, log zerolog.Logger, own ...string) http.Handler {
	log = log.Sample(new(loglimit.Limiter))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		isOwn := func(address string) bool { return host != "" && strings.HasPrefix(address, host+":") }
		if host != "localhost" && !slices.ContainsFunc(own, isOwn) && net.ParseIP(strings.Trim(host, "[]")) == nil {
			log.Warn().Str("client", r.RemoteAddr).Str("host", fmt.Sprintf("%.100q", r.Host)).
				Msg("a client was refused: it asked the admin port on loopback for another host than localhost; further ones are not logged for a minute")
			http.Error(w, "this page is only for this machine: open it as localhost, or make your proxy send 'Host: localhost'", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
