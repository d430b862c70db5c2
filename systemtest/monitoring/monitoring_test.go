// Package monitoring runs Prometheus with this repository's dashboard and alerts against a real cluster.
package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/client"
	"github.com/zabkeeper/zabkeeper/internal/longtests"
	"github.com/zabkeeper/zabkeeper/internal/process"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

func TestMain(m *testing.M) {
	longtests.MarkPackage(m)
	processes.Main(m)
}

var files = filepath.Join("..", "..", "packaging", "monitoring")

const configuration = `global: {scrape_interval: 500ms, scrape_timeout: 500ms, evaluation_interval: 500ms}
rule_files: [alerts.yaml]
scrape_configs:
  - job_name: zabkeeper
    static_configs: [{targets: ['%s'], labels: {cluster: three}}, {targets: ['%s'], labels: {cluster: one}}]
`

// prometheus is a running Prometheus.
type prometheus struct {
	t       *testing.T
	address string
}

// start starts a Prometheus that watches a cluster and a standalone server.
func start(t *testing.T, targets []string, standaloneTarget string) *prometheus {
	t.Helper()
	processes.NeedProgram(t, "prometheus")
	dir := t.TempDir()
	rules, err := os.ReadFile(filepath.Join(files, "alerts.yaml"))
	require.NoError(t, err)
	rules = regexp.MustCompile(`(?m)^ *for: .*\n`).ReplaceAll(rules, nil) // alerts fire at once
	settings := fmt.Sprintf(configuration, strings.Join(targets, "', '"), standaloneTarget)
	for name, text := range map[string]string{"alerts.yaml": string(rules), "prometheus.yml": settings} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	p := &prometheus{t: t, address: fmt.Sprintf("127.0.0.1:%d", processes.FreePorts(t, 1)[0])}
	cmd := exec.Command("prometheus", "--config.file", filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", p.address)
	server, err := process.Start(cmd, filepath.Join(dir, "log"))
	require.NoError(t, err)
	t.Cleanup(func() {
		server.Kill()
		if t.Failed() {
			t.Logf("Prometheus:\n%s", server.LogTail())
		}
	})
	return p
}

// query returns how many series match an expression.
func (p *prometheus) query(expression string) int {
	p.t.Helper()
	resp, err := http.Get("http://" + p.address + "/api/v1/query?query=" +
		url.QueryEscape(expression)) //nolint:noctx // on loopback
	if err != nil {
		return 0 // Prometheus is still starting
	}
	defer resp.Body.Close()
	var answer struct {
		Error string
		Data  struct{ Result []json.RawMessage }
	}
	if err := json.NewDecoder(resp.Body).Decode(&answer); err != nil && resp.StatusCode == http.StatusOK ||
		answer.Error != "" {
		p.t.Fatalf("%s: %v %s", expression, err, answer.Error)
	}
	return len(answer.Data.Result)
}

func (p *prometheus) eventually(expression string) {
	p.t.Helper()
	processes.Eventually(p.t, "Prometheus has data for "+expression, func() bool { return p.query(expression) > 0 })
}

// TestPrometheus checks that every panel of the dashboard has data, and that the alerts fire when servers die.
func TestPrometheus(t *testing.T) {
	specs := processes.Loopback(t, 3)
	var targets []string
	for i, port := range processes.FreePorts(t, len(specs)) {
		targets = append(targets, fmt.Sprintf("127.0.0.1:%d", port))
		specs[i].Settings = fmt.Sprintf("http_address = %q\n", targets[i])
	}
	cluster := processes.Prepare(t, specs, "")
	cluster.StartAll()
	prometheus := start(t, targets, standalone(t))
	use(t, cluster.Addresses())
	prometheus.eventually("sum(up) == 4")

	text, err := os.ReadFile(filepath.Join(files, "dashboard.json"))
	require.NoError(t, err)
	var dashboard struct {
		Panels []struct{ Targets []struct{ Expr string } }
	}
	if err := json.Unmarshal(text, &dashboard); err != nil || len(dashboard.Panels) == 0 {
		t.Fatalf("%v, %d panels", err, len(dashboard.Panels))
	}
	for _, panel := range dashboard.Panels {
		for _, target := range panel.Targets {
			prometheus.eventually(strings.NewReplacer("$job", "zabkeeper", "$__rate_interval", "1m").Replace(target.Expr))
		}
	}
	for name := range strings.FieldsSeq(metricsOfZooKeeper39) {
		prometheus.eventually(name)
	}
	for name := range strings.FieldsSeq(countersOfZooKeeper310) {
		prometheus.eventually(name + "_total")
	}
	prometheus.eventually(`state_bytes{key="tree"} < state_bytes_max and growth_refused_total == 0`)
	prometheus.eventually(`0 < disk_free_bytes{key="log"} <= disk_size_bytes`)
	// Alerts that fired while the servers started have ended. The disk of this machine may really be short of space.
	prometheus.eventually(`absent(ALERTS{alertstate="firing", alertname!="ZabkeeperDiskSpace"})`)

	leader, followers := cluster.AwaitLeader(), cluster.Followers()
	followers[0].Kill()
	prometheus.eventually(`ALERTS{alertname="ZabkeeperServerDown", alertstate="firing"}`)
	prometheus.eventually(`ALERTS{alertname="ZabkeeperNoSpareServer", alertstate="firing"}`)
	followers[1].Kill()
	prometheus.eventually(`ALERTS{alertname="ZabkeeperNoLeader", alertstate="firing"}`)
	prometheus.eventually(`ALERTS{alertname="ZabkeeperNotServing", alertstate="firing"}`)
	leader.Kill()
	prometheus.eventually(`ALERTS{alertname="ZabkeeperNoLeader", cluster="three"} and on (cluster) (sum by (cluster) (up) == 0)`)
	prometheus.eventually(`absent(ALERTS{cluster="one", alertname!="ZabkeeperDiskSpace"})`) // a busy machine misses some scrapes
}

// standalone starts a standalone server and returns the address of its metrics.
func standalone(t *testing.T) string {
	t.Helper()
	ports := processes.FreePorts(t, 2)
	address := fmt.Sprintf("127.0.0.1:%d", ports[1])
	dir := t.TempDir()
	settings := filepath.Join(dir, "server.toml")
	text := fmt.Sprintf("data = \"data\"\nclient_address = \"127.0.0.1:%d\"\nhttp_address = %q\n", ports[0], address)
	require.NoError(t, os.WriteFile(settings, []byte(text), 0o600))
	cmd := exec.Command(processes.Binary, "serve", "--config", settings)
	cmd.Dir = dir
	server, err := process.Start(cmd, filepath.Join(dir, "server.log"))
	require.NoError(t, err)
	t.Cleanup(server.Kill)
	return address
}

// use writes through every server, so that all metrics have values.
func use(t *testing.T, addresses []string) {
	t.Helper()
	for _, address := range addresses {
		c := processes.Connect(t, client.Options{Servers: []string{address}})
		o := client.CreateOptions{Mode: client.ModePersistentSequential}
		_, err := c.Create(t.Context(), "/n-", nil, o)
		require.NoError(t, err)
	}
}

// metricsOfZooKeeper39 are metrics that dashboards for ZooKeeper 3.6 to 3.9 query and zabkeeper has.
const metricsOfZooKeeper39 = `
	approximate_data_size avg_latency connection_drop_probability ephemerals_count global_sessions
	last_client_response_size last_proposal_size leader_uptime learners local_sessions max_client_response_size
	max_latency max_proposal_size min_client_response_size min_latency min_proposal_size num_alive_connections
	open_file_descriptor_count outstanding_requests packets_received packets_sent quorum_size synced_followers
	synced_non_voting_followers synced_observers uptime watch_count znode_count pending_syncs bytes_received_count
	commit_count connection_drop_count connection_rejected connection_request_count diff_count looking_count
	proposal_count revalidate_count sessionless_connections_expired snap_count stale_sessions_expired
	unrecoverable_error_count response_bytes dbinittime_sum election_time_sum election_time_count fsynctime_sum
	fsynctime_count snapshottime_sum startup_txns_loaded_sum unavailable_time_sum connection_token_deficit_sum
	jvm_pause_time_ms_sum readlatency_sum readlatency_count updatelatency_sum updatelatency_count
	process_cpu_seconds_total process_open_fds process_start_time_seconds go_goroutines outstanding_tls_handshake
	quorum_ack_latency_sum ack_latency_sum{key="1"} ack_latency{key="3",quantile="0.99"} sync_processor_batch_size_sum
	follower_sync_time_sum learner_proposal_received_count learner_commit_received_count node_changed_watch_count_sum
	node_children_watch_count_count node_created_watch_count_sum node_deleted_watch_count_sum watch_bytes ensemble_auth_fail
	leader_unavailable_time{quantile="0.5"} fsynctime{quantile="0.5"} readlatency{quantile="0.99"}
	jvm_memory_bytes_used{area="heap"} jvm_memory_bytes_max{area="heap"}`

// countersOfZooKeeper310 are counters that ZooKeeper 3.10 exports with the suffix _total.
const countersOfZooKeeper310 = `
	bytes_received_count commit_count connection_drop_count connection_rejected connection_request_count diff_count
	looking_count proposal_count revalidate_count snap_count stale_sessions_expired`

// TestAlerts runs the unit tests of the alerts with promtool.
func TestAlerts(t *testing.T) {
	processes.NeedProgram(t, "promtool")
	c := exec.Command("promtool", "test", "rules", "alerts_test.yaml")
	c.Dir = files
	if out, err := c.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
