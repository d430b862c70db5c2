package server

import (
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/config"
	"github.com/zabkeeper/zabkeeper/node"
)

// TestPortOutlivesItsHandler: a probe's connection stays open while a node takes over from a stand-in.
func TestPortOutlivesItsHandler(t *testing.T) {
	ports := (&Plan{Config: config.Defaults()}).openHTTPPorts(&node.Options{HTTPAddress: "127.0.0.1:0"})
	defer ports.close()
	var from []string
	for _, status := range []int{http.StatusAccepted, http.StatusOK} {
		err := ports.metrics.serveOrSwapHandler(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			w.Header().Set("From", r.RemoteAddr)
			w.WriteHeader(status)
		}))
		require.NoError(t, err)
		answer, err := (&http.Client{Timeout: time.Minute}).Get("http://" + ports.metrics.listeners[0].Addr().String())
		if err != nil || answer.Body.Close() != nil || answer.StatusCode != status {
			t.Fatalf("got %v, %v, want %d", answer, err, status)
		}
		from = append(from, answer.Header.Get("From"))
	}
	if from[0] != from[1] {
		t.Errorf("the probe had to connect again: %v", from)
	}
}
