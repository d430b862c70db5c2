package node

import (
	"errors"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/top"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
	"github.com/zabkeeper/zabkeeper/tree"
)

func TestOnlyOperatorsLearnWhichQuotaIsFull(t *testing.T) {
	t.Parallel()
	c, ctx := newCluster(t, 3, func(o *Options) { o.Settings = tree.SettingEnforceQuota }), t.Context()
	c.awaitServing()
	zk := c.openSession(client.Options{Dialer: c.nodes[1].dialerFrom("10.0.0.7"), SessionTimeout: time.Minute}, "alice", "/teams/search/one")
	processes.Eventually(t, "the quota refuses a write", func() bool {
		options := client.CreateOptions{Parents: true}
		_, _ = zk.Create(ctx, "/zookeeper/quota/teams/search/zookeeper_limits", []byte("countHardLimit=2"), options)
		_, err := zk.Create(ctx, "/teams/search/a/b", nil, options)
		return errors.Is(err, client.ErrQuotaExceeded)
	})
	self := c.nodes[1].askSelf(t)
	require.Equal(t, 1, self.RefusingQuotas)
	for _, o := range self.Observations {
		require.NotEqual(t, diagnosis.QuotaExceeded, o.Code, "earlier releases would take it for a warning")
	}
	metrics := httptest.NewRecorder()
	c.nodes[1].monitor.MetricsAndHealthHandler().ServeHTTP(metrics, httptest.NewRequestWithContext(ctx, http.MethodGet, "/metrics", nil))
	require.Contains(t, metrics.Body.String(), "\nquotas_refusing 1\n")
	require.NotContains(t, c.nodes[1].word("self")+c.nodes[1].word("mntr")+metrics.Body.String(), "search")

	require.Equal(t, []string{"/teams/search"}, c.askTop(0, top.Request{Op: top.OpQuotas}).Servers[1].Quotas)
	outsider, _ := c.nodes[1].dialerFrom("10.0.0.9")(ctx, "", "")
	_, err := top.Send(ctx, outsider, top.Request{Op: top.OpQuotas})
	require.ErrorIs(t, err, top.ErrNotOperator)
}
