package monitoring

import (
	"fmt"
	"io"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/systemtest/compatibility"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// TestMetricsOfTheNewestZooKeeper: the list with which package node compares its metrics has all that the newest ZooKeeper exports.
func TestMetricsOfTheNewestZooKeeper(t *testing.T) {
	const list = "../../node/testdata/zookeeper_metrics.txt"
	known, err := os.ReadFile(list)
	require.NoError(t, err)
	port := processes.FreePorts(t, 1)[0]
	server := compatibility.New(t, compatibility.ZooKeeper, compatibility.Configuration{Lines: fmt.Sprintf(
		"metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider\n"+
			"metricsProvider.httpHost=127.0.0.1\nmetricsProvider.httpPort=%d\nmetricsProvider.exportJvmInfo=false\n", port)})
	use(t, []string{server.Address})
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, fmt.Sprintf("http://127.0.0.1:%d/metrics", port), nil)
	require.NoError(t, err)
	response, err := http.DefaultClient.Do(request)
	require.NoError(t, err)
	defer response.Body.Close()
	body, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	metrics := string(body)
	require.Contains(t, metrics, "# TYPE znode_count gauge\n")
	for _, metric := range regexp.MustCompile(`(?m)^# TYPE ((\w+) \w+)$`).FindAllStringSubmatch(metrics, -1) {
		line := metric[1]
		for _, quantile := range regexp.MustCompile(`\n`+metric[2]+`\{quantile="(.*?)"`).FindAllStringSubmatch(metrics, -1) {
			line += " " + quantile[1]
		}
		if !strings.Contains(string(known), "\n"+line) {
			t.Errorf("%s lacks the line %q", list, line)
		}
	}
}
