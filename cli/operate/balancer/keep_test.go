package balancer_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/cli/operate/balancer"
	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func metrics(b *balancer.Balancer) string {
	page := httptest.NewRecorder()
	b.Handler().ServeHTTP(page, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return page.Body.String()
}

func awaitMetric(t *testing.T, b *balancer.Balancer, line string) {
	t.Helper()
	processes.Eventually(t, line, func() bool { return strings.Contains(metrics(b), "zabkeeper_balancer_"+line+"\n") })
}

func TestDrainMovesAKeptConnection(t *testing.T) {
	c := processes.NewWith(t, 2, "result_history_bytes = 100000\n")
	o := options(balancer.Server{ID: 1, Address: c.Servers[0].Client}, balancer.Server{ID: 2, Address: c.Servers[1].Client})
	o.KeepConnections = true
	b, address := start(t, o)
	zk := dial(t, address)
	_, err := zk.Create(t.Context(), "/a", nil, client.CreateOptions{Mode: client.ModeEphemeral})
	require.NoError(t, err)

	require.Equal(t, []int{1, 0}, clients(b))
	require.NoError(t, b.Drain(t.Context(), 1))
	_, err = zk.Set(t.Context(), "/a", nil, 0)
	require.NoError(t, err)
	require.Equal(t, []int{0, 1}, clients(b))
	awaitMetric(t, b, "moves_total 1")

	require.NoError(t, b.Drain(t.Context(), 2))
	awaitMetric(t, b, `disconnects_total{reason="no_server"} 1`)
	awaitMetric(t, b, "ledger_bytes 0")
}
