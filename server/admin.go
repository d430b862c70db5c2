package server

import (
	"fmt"
	"net"
	"net/http"
	"path"
	"strings"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/server/page"
)

// serveAdmin serves the web page and admin commands until the server stops, if the settings enable them.
// A zoo.cfg asks only for the commands, so it confines the page's tree to the addresses of client ports.
func serveAdmin(c *config.Config, n *node.Node, confined bool, log zerolog.Logger) error {
	secure, err := (&encryption{c: c, log: log}).https(&c.AdminTLS)
	if err != nil {
		return err
	}
	listeners, err := node.ListenHTTP(c.Admin.Address, secure)
	if err != nil || len(listeners) == 0 {
		return err
	}
	admit := func(confined bool) func(*http.Request) (page.Browser, error) {
		return func(r *http.Request) (page.Browser, error) { return n.AdmitWebClient(r, confined) }
	}
	site := page.New(page.Options{Admit: admit(confined), Status: n.DialInternal, Commands: c.Admin.Commands, Write: c.Admin.Write})
	mux := http.NewServeMux()
	mux.Handle("/", site)
	commands := n.Commands(c.Admin.Commands, adminTrees(c, n))
	mux.Handle(c.Admin.Commands, commands)
	mux.Handle(c.Admin.Commands+"/", commands)
	for _, name := range monitor.ListingZnodes {
		mux.Handle(path.Join(c.Admin.Commands, name), site.Guard(admit(false), len(c.EnforceAuth) > 0, commands))
	}
	for _, l := range listeners {
		var handler http.Handler = mux
		if a, ok := l.Addr().(*net.TCPAddr); ok && a.IP.IsLoopback() {
			handler = localOnly(mux, log)
		}
		go node.ServeHTTP(l, handler, log, n.Done())
		log.Info().Stringer("address", l.Addr()).Msg("serving the web page and admin commands")
	}
	go func() {
		<-n.Done()
		site.Close()
	}()
	return nil
}

// localOnly protects a server on loopback from DNS rebinding: another site could make its name point to this
// machine, and then read through a local browser what only this machine may read. A login makes no difference, because
// such a site can make one up.
func localOnly(next http.Handler, log zerolog.Logger) http.Handler {
	log = log.Sample(&zerolog.BurstSampler{Burst: 1, Period: time.Minute})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := r.Host
		if name, _, err := net.SplitHostPort(host); err == nil {
			host = name
		}
		if host != "localhost" && net.ParseIP(strings.Trim(host, "[]")) == nil {
			log.Warn().Str("client", r.RemoteAddr).Str("host", fmt.Sprintf("%.100q", r.Host)).
				Msg("a client was refused: it asked the admin port on loopback for another host than localhost; further ones are not logged for a minute")
			http.Error(w, "this page is only for this machine: open it as localhost, or make your proxy send 'Host: localhost'", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}
