package node

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/go-zookeeper/zk"
	"github.com/stretchr/testify/require"

	"github.com/zabkeeper/zabkeeper/node/engine"
	"github.com/zabkeeper/zabkeeper/node/monitor"
	"github.com/zabkeeper/zabkeeper/systemtest/processes"
)

// mntr parses an answer as Telegraf does: one invalid line makes it reject all of them.
func mntr(t *testing.T, n *Node) map[string]string {
	t.Helper()
	line := regexp.MustCompile(`^zk_(\w+)\s+([\w\.\-]+)`)
	values := map[string]string{}
	for text := range strings.Lines(n.word("mntr")) {
		m := line.FindStringSubmatch(text)
		if m == nil {
			t.Fatalf("Telegraf cannot read %q", text)
		}
		if _, twice := values[m[1]]; twice {
			t.Errorf("zk_%s occurs twice", m[1])
		}
		values[m[1]] = m[2]
	}
	return values
}

// TestMonitoringAgents parses the answers to four-letter words in the same way as widely used monitoring
// agents.
func TestMonitoringAgents(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 4, func(o *Options) {
		o.Members = append([]engine.Member{}, o.Members...)
		o.Members[3].Voter = false
		o.Version = "3.9.4-zabkeeper-1, built on 2026-01-02 03:04 UTC"
		o.Conf = []string{"clientPort=1", "dataDir=/d", "dataLogDir=/d"}
	})
	c.awaitServing()
	c.connect()
	followers := -1
	for _, n := range c.nodes {
		processes.Eventually(t, "the leader has all servers", func() bool {
			return n.engine.Role().Mode != "leader" || mntr(t, n)["synced_observers"] == "1" && mntr(t, n)["synced_followers"] == "2"
		})
		values := mntr(t, n)
		if values["server_state"] == "leader" {
			// Solr's admin page reports an error unless this is the number of followers.
			a, _ := strconv.Atoi(values["followers"])
			b, _ := strconv.Atoi(values["synced_followers"])
			followers = max(a, b)
			for _, name := range []string{"pending_syncs", "learners", "leader_uptime", "last_proposal_size", "synced_non_voting_followers"} {
				if _, err := strconv.Atoi(values[name]); err != nil {
					t.Errorf("a leader's zk_%s: %v", name, err)
				}
			}
		}
		// OpenTelemetry parses these as integers.
		for _, name := range []string{"fsync_threshold_exceed_count", "outstanding_requests", "znode_count", "watch_count", "ephemerals_count", "approximate_data_size",
			"open_file_descriptor_count", "max_file_descriptor_count", "packets_sent", "packets_received", "num_alive_connections", "max_latency", "min_latency"} {
			if _, err := strconv.Atoi(values[name]); err != nil {
				t.Errorf("zk_%s: %v", name, err)
			}
		}
		datadog(t, n.word("srvr"))
		for line := range strings.Lines(n.word("conf")) { // Solr again
			if !strings.HasPrefix(line, "membership:") && !regexp.MustCompile(`^[^=]+=.`).MatchString(line) {
				t.Errorf("conf: line %q", line)
			}
		}
	}
	if followers != 3 {
		t.Errorf("the leader reports %d followers, want 3", followers)
	}
}

// Datadog parses the version, and then the lines in this order.
func datadog(t *testing.T, text string) {
	t.Helper()
	order := `^Zookeeper version: (\d+)\.(\d+)\.(\d+)-[^\n]*\nLatency min/avg/max: [\d.]+/[\d.]+/[\d.]+\nReceived: \d+\nSent: \d+\nConnections: \d+\n` +
		`Outstanding: \d+\nZxid: 0x[0-9a-f]+\nMode: \w+\n(Node count: \d+\n|Node count: \d+\nProposal sizes last/min/max: -?\d+/-?\d+/-?\d+\n)$`
	if !regexp.MustCompile(order).MatchString(text) {
		t.Errorf("srvr: %q", text)
	}
}

// TestAdminCommandsOfACluster checks the fields of ZooKeeper 3.8 in an ensemble.
func TestAdminCommandsOfACluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3)
	c.awaitServing()
	leaders := 0
	for i, n := range c.nodes {
		ask := func(command string) (answer map[string]any) {
			w := httptest.NewRecorder()
			n.AdminCommandHandler("/commands", monitor.Trees{}).ServeHTTP(w, httptest.NewRequestWithContext(t.Context(), http.MethodGet, "/commands/"+command, nil))
			if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil || answer["error"] != nil {
				t.Fatalf("%s: %v: %s", command, err, w.Body)
			}
			return answer
		}
		leader, zab := ask("leader"), ask("zabstate")
		if leader["is_leader"] == true {
			leaders++
			if ask("srvr")["proposal_stats"] == nil {
				t.Error("a leader without proposal_stats")
			}
		}
		if leader["leader_ip"] != "127.0.0.1" || leader["is_leader"] != zab["is_leader"] || zab["myid"] != float64(i+1) || zab["zabstate"] != "broadcast" || zab["voting"] != true {
			t.Errorf("leader %v, zabstate %v", leader, zab)
		}
		if address, _ := zab["quorum_address"].(map[string]any); address["one"] != c.opts[i].Members[i].LeaderAddress {
			t.Errorf("quorum_address %v", address)
		}
		view, _ := ask("voting_view")["current_config"].(map[string]any)
		if one, _ := view["1"].(map[string]any); len(view) != 3 || one["client_address"] != c.opts[0].ClientAddress || one["learner_type"] != "participant" {
			t.Errorf("voting_view %v", view)
		}
	}
	if leaders != 1 {
		t.Errorf("%d leaders", leaders)
	}
}

// ZooKeeper's own scripts for Nagios and Ganglia read only the beginning of mntr.
func TestClassicFiguresComeFirst(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, func(*Options) {})
	c.awaitServing()
	session := c.connect()
	for i := range 20 {
		quota := fmt.Sprintf("/zookeeper/quota/tenant%d", i)
		for _, path := range []string{fmt.Sprintf("/tenant%d", i), quota, quota + "/zookeeper_limits"} {
			_, err := session.Create(path, []byte("count=5,bytes=-1"), 0, zk.WorldACL(zk.PermAll))
			require.NoError(t, err)
		}
	}
	var text string
	processes.Eventually(t, "a leader reports the quotas", func() bool {
		return slices.ContainsFunc(c.nodes, func(n *Node) bool {
			text = n.word("mntr")
			return strings.Contains(text, "zk_server_state\tleader\n") && strings.Contains(text, "tenant19_quota")
		})
	})
	for name := range strings.FieldsSeq(`version avg_latency max_latency min_latency packets_received packets_sent
		num_alive_connections outstanding_requests server_state znode_count watch_count ephemerals_count
		approximate_data_size open_file_descriptor_count max_file_descriptor_count fsync_threshold_exceed_count
		followers learners synced_followers pending_syncs last_proposal_size max_proposal_size min_proposal_size`) {
		require.Regexp(t, "(?m)^zk_"+name+"\t.*\n", text[:2048])
	}
}
