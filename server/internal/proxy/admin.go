package proxy

import (
	"net/http"
	"strings"

	"github.com/zabkeeper/zabkeeper/node/monitor"
)

// MetricsHandler serves the probes and metrics of the HTTP port.
func (p *Proxy) MetricsHandler() http.Handler { return p.monitor.MetricsAndHealthHandler() }

// AdminHandler serves the admin commands below a path. It does not serve the web page, which needs a running node.
func (p *Proxy) AdminHandler(path string) http.Handler {
	commands := p.monitor.AdminCommandHandler(path, monitor.Trees{})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasPrefix(r.URL.Path, path) {
			http.Error(w, monitor.ErrStandIn.Error(), http.StatusServiceUnavailable)
			return
		}
		commands.ServeHTTP(w, r)
	})
}
