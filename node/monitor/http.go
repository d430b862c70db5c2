package monitor

import (
	"cmp"
	"fmt"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
)

// MetricsAndHealthHandler serves /metrics for Prometheus with ZooKeeper's names; /livez, which checks that the server
// responds; /readyz, which checks that it serves clients and that its disk works; and /healthz, which checks both.
func (m *Monitor) MetricsAndHealthHandler() http.Handler {
	registry := prometheus.NewRegistry()
	registry.MustRegister(metrics{m}, collectors.NewGoCollector(),
		collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /livez", func(w http.ResponseWriter, _ *http.Request) { writeHealthResponse(w, m.CheckLiveness()) })
	mux.HandleFunc("GET /readyz", func(w http.ResponseWriter, _ *http.Request) {
		writeHealthResponse(w, m.checkReadiness())
		m.writePendingTableChange(w)
	})
	mux.HandleFunc("GET /healthz", m.serveHealthz)
	return mux
}

// serveHealthz serves /healthz, which combines the checks of /livez and /readyz. With ?verbose it lists their results in the
// format of Kubernetes.
func (m *Monitor) serveHealthz(w http.ResponseWriter, r *http.Request) {
	loop, serving := m.CheckLiveness(), m.checkReadiness()
	if !r.URL.Query().Has("verbose") {
		writeHealthResponse(w, cmp.Or(loop, serving))
		return
	}
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	passed := "passed"
	if loop != "" || serving != "" {
		passed = "failed"
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	for _, check := range [...]struct{ name, problem string }{{"loop", loop}, {"serving", serving}} {
		if check.problem == "" {
			_, _ = fmt.Fprintf(w, "[+]%s ok\n", check.name)
		} else {
			_, _ = fmt.Fprintf(w, "[-]%s failed: %s\n", check.name, check.problem)
		}
	}
	m.writePendingTableChange(w)
	_, _ = fmt.Fprintf(w, "role: %s\nlast zxid: %s\nhealthz check %s\n", m.DescribeRole(), m.status().Applied, passed)
}

// writePendingTableChange adds a line to a response if an edited node table has not taken effect yet. The line says what the
// table is waiting for. The server still counts as healthy.
func (m *Monitor) writePendingTableChange(w http.ResponseWriter) {
	if why := m.status().Waiting; why != "" {
		_, _ = fmt.Fprintf(w, "waiting: %s\n", why)
	}
}

func writeHealthResponse(w http.ResponseWriter, problem string) {
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if problem != "" {
		w.WriteHeader(http.StatusServiceUnavailable)
		_, _ = fmt.Fprintln(w, problem)
		return
	}
	_, _ = fmt.Fprintln(w, "ok")
}

// aliveTimeout is how long the event loop may take to respond.
const aliveTimeout = 5 * time.Second

// CheckLiveness checks that the event loop responds. It returns a description of the problem, or "".
func (m *Monitor) CheckLiveness() (problem string) {
	if m.standIn != nil {
		return ""
	}
	done := make(chan struct{})
	m.engine.RunInLoop(func(*replica.Replica) { close(done) })
	select {
	case <-done:
		return ""
	case <-m.ended:
		return "the server is stopping"
	case <-time.After(aliveTimeout):
		return fmt.Sprintf("the event loop has not responded for %v", aliveTimeout)
	}
}

func (m *Monitor) checkReadiness() (problem string) {
	status := m.status()
	switch status.Mode {
	case state.ReadWrite:
		return status.problem
	case state.ReadOnly:
		return "read-only: there is no quorum"
	case state.Hidden, state.Mirrored:
		return m.mirrorWaitReason()
	case state.Closed:
	}
	return "not serving clients: " + cmp.Or(status.Role.Why, "this server has no leader or is still catching up")
}
