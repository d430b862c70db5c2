package server

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/promhttp"
)

func waitingAdmin(commands string) http.HandlerFunc {
	return func(to http.ResponseWriter, r *http.Request) {
		answer := map[string]any{"command": path.Base(r.URL.Path), "error": nil}
		to.Header().Set("Content-Type", "application/json")
		if r.URL.Path != path.Join(commands, "ruok") {
			answer["error"] = "this server only answers ruok until the servers continue without ZooKeeper"
			to.WriteHeader(http.StatusServiceUnavailable)
		}
		text, _ := json.MarshalIndent(answer, "", "  ") // never fails
		_, _ = to.Write(text)
	}
}

// handler has the paths and names of a server that runs.
func (w *proxy) handler() http.Handler {
	number := func(on bool) float64 {
		if on {
			return 1
		}
		return 0
	}
	rejected := func() float64 { return float64(w.refusals.count.Load()) }
	registry := prometheus.NewRegistry()
	for name, value := range map[string]func() float64{
		"is_leader":             func() float64 { return 0 },
		"is_serving":            func() float64 { return number(w.serves()) },
		"num_alive_connections": func() float64 { return float64(w.clients.Load()) },
	} {
		registry.MustRegister(prometheus.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: "As on a server that runs."}, value))
	}
	for _, name := range []string{"connection_rejected", "connection_rejected_total"} {
		registry.MustRegister(prometheus.NewCounterFunc(prometheus.CounterOpts{Name: name, Help: "Clients that could not be passed on."}, rejected))
	}
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /livez", func(to http.ResponseWriter, _ *http.Request) { _, _ = fmt.Fprintln(to, "ok") })
	ready := func(to http.ResponseWriter, _ *http.Request) {
		if !w.serves() {
			to.WriteHeader(http.StatusServiceUnavailable)
			_, _ = fmt.Fprintln(to, "not serving clients:", w.waitsFor())
			return
		}
		_, _ = fmt.Fprintf(to, "ok\nwaiting: %s\n", w.waitsFor())
	}
	mux.HandleFunc("GET /readyz", ready)
	mux.HandleFunc("GET /healthz", ready)
	return mux
}
