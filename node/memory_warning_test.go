package node

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"
)

// TestStatusWarnsOfMemory, because that is where an operator looks first. The name of the subtree stays text.
func TestStatusWarnsOfMemory(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, func(o *Options) { o.TreeBytesMax = 1 << 20 })
	c.awaitServing()
	n := c.nodes[0]
	if answer := n.word("srvr"); strings.Contains(answer, "Warning") {
		t.Errorf("an empty server warns: %s", answer)
	}
	_, err := c.connect().Create("/a\u202eb", make([]byte, 850_000), 0, zk.WorldACL(zk.PermAll))
	require.NoError(t, err)
	for _, word := range []string{"srvr", "self"} {
		if answer := n.word(word); !strings.Contains(answer, "the memory for the tree is 8") {
			t.Errorf("%s does not warn: %s", word, answer)
		}
	}
	metrics := httptest.NewRecorder()
	n.monitor.MetricsAndHealthHandler().ServeHTTP(metrics, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/metrics", nil))
	if !strings.Contains(metrics.Body.String(), `{client="hidden",key="tree",subtree="/a\\u202eb"}`) {
		t.Error("the metrics do not hide the client, or do not name the subtree with its character escaped")
	}
}
