package monitor

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

// measurement is a measured value with ZooKeeper's name for it.
type measurement struct {
	name  string
	key   string // the label, such as a namespace, if the metric has several values
	value any    // text, a number or a summary
	kind  kind
}

type kind int

const (
	gauge kind = iota
	counter
	monotonicGauge // a counter that ZooKeeper calls a gauge
)

// measurements is a list of measured values.
type measurements []measurement

func (list *measurements) gauge(name string, value any) { list.add(name, "", value, gauge) }

// counter adds a value that never falls while the server runs.
func (list *measurements) counter(name string, value uint64) { list.add(name, "", value, counter) }

func (list *measurements) add(name, key string, value any, k kind) {
	*list = append(*list, measurement{name, key, value, k})
}

// summary summarizes many values: durations in ms, or numbers.
type summary struct {
	count             uint64
	sum, mean         float64
	smallest, largest int64
	quantiles         map[float64]float64 // nil if unknown
	percentiles       []percentile        // for mntr; ZooKeeper has them only for some summaries
}

// percentile is a line of a summary, such as p99.
type percentile struct {
	name string
	ms   int64
}

// addDurations adds a summary of durations.
func (list *measurements) addDurations(name string, h latency.Histogram) {
	list.gauge(name, summarizeDurationsMs(h))
}

// addPercentiles is like addDurations, but mntr also shows the percentiles of the summary.
func (list *measurements) addPercentiles(name string, h latency.Histogram) {
	at := func(fraction float64) int64 { return h.Quantile(fraction).Milliseconds() }
	s := summarizeDurationsMs(h)
	s.percentiles = []percentile{{"p50", at(0.5)}, {"p95", at(0.95)}, {"p99", at(0.99)}, {"p999", at(0.999)}}
	list.gauge(name, s)
}

func summarizeDurationsMs(h latency.Histogram) summary {
	ms := func(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
	s := summary{h.Count, ms(h.Total), h.MeanMillis(), h.Min.Milliseconds(), h.Max.Milliseconds(), map[float64]float64{}, nil}
	for _, fraction := range [...]float64{0.5, 0.9, 0.95, 0.99} {
		s.quantiles[fraction] = math.NaN() // as ZooKeeper reports before the first value
		if h.Count > 0 {
			s.quantiles[fraction] = ms(h.Quantile(fraction))
		}
	}
	return s
}

// addNumberSummary adds a summary of numbers.
func (list *measurements) addNumberSummary(name string, n latency.NumberSum) {
	list.gauge(name, summarizeNumbers(n))
}

func summarizeNumbers(n latency.NumberSum) summary {
	return summary{uint64(n.Count), float64(n.Total), n.Mean(), int64(n.Least), int64(n.Most), nil, nil}
}

// forEachLine calls the given function for each line that ZooKeeper prints for a measurement. A summary has at least five
// lines.
func (f *measurement) forEachLine(put func(name, value string)) {
	name := f.name
	if f.key != "" {
		name = f.key + "_" + name
	}
	switch v := f.value.(type) {
	case summary:
		put("avg_"+name, formatDecimal(v.mean))
		put("min_"+name, fmt.Sprint(v.smallest))
		put("max_"+name, fmt.Sprint(v.largest))
		put("cnt_"+name, fmt.Sprint(v.count))
		put("sum_"+name, fmt.Sprint(int64(v.sum)))
		for _, p := range v.percentiles {
			put(p.name+"_"+name, fmt.Sprint(p.ms))
		}
	case float64:
		put(name, formatDecimal(v))
	default:
		put(name, fmt.Sprint(v))
	}
}

// classicNames are the figures that ZooKeeper's mntr had before 3.6, and their successors. They come
// first, because ZooKeeper's own scripts for Nagios and Ganglia read only 2,048 bytes, and collectd
// reads 4,096.
var classicNames = strings.Fields(`
	version server_state peer_state uptime avg_latency min_latency max_latency
	packets_received packets_sent num_alive_connections outstanding_requests
	znode_count watch_count ephemerals_count approximate_data_size global_sessions local_sessions
	open_file_descriptor_count max_file_descriptor_count fsync_threshold_exceed_count
	last_client_response_size min_client_response_size max_client_response_size
	quorum_size learners followers synced_followers synced_observers synced_non_voting_followers
	pending_syncs leader_uptime last_proposal_size min_proposal_size max_proposal_size`)

func (m *Monitor) answerMntr() string {
	var classic, others strings.Builder
	for _, f := range m.measurements() {
		lines := &others
		if slices.Contains(classicNames, f.name) {
			lines = &classic
		}
		f.forEachLine(func(name, value string) { fmt.Fprintf(lines, "zk_%s\t%s\n", name, value) })
	}
	return classic.String() + others.String()
}

// measurements returns all measured values. It omits the metrics of ZooKeeper's internal queues and caches, which do
// not exist here.
func (m *Monitor) measurements() (list measurements) {
	status := m.status()
	requests := m.requestStats()
	list.gauge("version", m.opt.Version)
	list.gauge("server_state", status.role())
	list.gauge("peer_state", peerState(status))
	latencies := requests.latency
	list.gauge("avg_latency", latencies.MeanMillis())
	list.gauge("min_latency", latencies.Min.Milliseconds())
	list.gauge("max_latency", latencies.Max.Milliseconds())
	list.gauge("num_alive_connections", status.Clients)
	list.gauge("uptime", time.Since(m.started).Milliseconds())
	m.addStateMetrics(&list)
	m.addMemoryMetrics(&list)
	m.addDiskMetrics(&list)
	list.gauge("open_file_descriptor_count", openFileCount())
	list.gauge("max_file_descriptor_count", uint64(resources.Descriptors()))
	addTrafficMetrics(&list, &requests)
	m.addClientMetrics(&list)
	m.addDeclaredMetrics(&list)
	list.gauge("connection_drop_probability", requests.deficit.Drop)
	list.addNumberSummary("connection_token_deficit", requests.deficit.Missing)
	m.addEngineMetrics(&list)
	m.addQuorumMetrics(&list)
	if status.role() == role.Observer {
		list.gauge("observer_master_id", uint32(status.Role.Leader))
	}
	return list
}

func (m *Monitor) addStateMetrics(list *measurements) {
	list.gauge("znode_count", m.znodeCount())
	if m.standIn != nil {
		return
	}
	m.state.RLock()
	defer m.state.RUnlock()
	s := m.state.Current()
	m.state.Watches.Lock()
	list.gauge("watch_count", s.Watches.Count())
	m.state.Watches.Unlock()
	list.gauge("ephemerals_count", s.Tree.EphemeralCount())
	list.gauge("approximate_data_size", s.Tree.DataBytes())
	ttl := s.Tree.TTLChanges()
	list.counter("ttl_node_created_count", ttl.Created)
	list.counter("ttl_node_deleted_count", ttl.Deleted)
	list.gauge("global_sessions", s.Tree.SessionCount())
	list.gauge("local_sessions", m.clients.LocalSessionCount())
	for _, q := range s.Tree.Quotas(func() { m.state.RUnlock(); m.state.RLock() }) {
		if _, exists := m.state.Current().Tree.Subtree("/" + q.Namespace); !exists { // a quota outlives its znode
			continue
		}
		list.add("quota_count_limit_per_namespace", q.Namespace, q.CountMax, gauge)
		list.add("quota_count_usage_per_namespace", q.Namespace, q.Count, gauge)
		list.add("quota_bytes_limit_per_namespace", q.Namespace, q.BytesMax, gauge)
		list.add("quota_bytes_usage_per_namespace", q.Namespace, q.Bytes, gauge)
	}
}

func addTrafficMetrics(list *measurements, requests *requestStatistics) {
	traffic := requests.traffic
	list.add("packets_received", "", traffic.Received, monotonicGauge)
	list.add("packets_sent", "", traffic.Sent, monotonicGauge)
	list.counter("bytes_received_count", traffic.BytesReceived)
	list.counter("response_bytes", traffic.BytesSent)
	list.gauge("outstanding_requests", requests.outstanding)
	last, shortest, longest := replySizes(&traffic)
	list.gauge("last_client_response_size", last)
	list.gauge("min_client_response_size", shortest)
	list.gauge("max_client_response_size", longest)
}

// replySizes returns the sizes of replies to clients, or -1 before the first reply, as ZooKeeper does.
func replySizes(t *clients.Traffic) (last, shortest, longest int) {
	if t.LongestAnswer == 0 {
		return -1, -1, -1
	}
	return t.LastAnswer, t.LeastAnswer, t.LongestAnswer
}

// proposalSizes returns -1 if this server has not proposed anything yet.
func (m *Monitor) proposalSizes() (last, shortest, longest int64) {
	p := &m.engineCounters().Proposals
	if p.Longest.Load() == 0 {
		return -1, -1, -1
	}
	return p.Last.Load(), p.Least.Load(), p.Longest.Load()
}

// addDeclaredMetrics adds the metrics that package counters declares.
func (m *Monitor) addDeclaredMetrics(list *measurements) {
	all := m.clientCounters()
	for _, metric := range counters.All() {
		value := metric.Of(all).Load()
		switch metric.Name {
		case counters.Rejected.Name:
			list.counter(metric.Name, value+m.status().Rejected)
		case counters.AuthFailed.Name:
			list.add(metric.Name, "", value, monotonicGauge)
		default:
			list.counter(metric.Name, value)
		}
	}
}

func addOperationMetrics(list *measurements, operations *counters.Operations) {
	var total uint64
	for name, count := range operations.All {
		list.counter("op_count_"+name, count)
		total += count
	}
	list.counter("op_count_total", total)
}

func (m *Monitor) addClientMetrics(list *measurements) {
	if m.standIn == nil {
		m.clients.FlushConnCounters()
		m.clients.ForgetDeletedNamespaces()
	}
	all := m.clientCounters()
	addOperationMetrics(list, &all.Operations)
	list.counter("connection_request_count", all.Opened.Load())
	list.counter("connection_drop_count", all.Ended.Load())
	list.counter("connection_revalidate_count", all.Renewed.Load())
	list.counter("revalidate_count", all.Renewed.Load())
	list.counter("sessionless_connections_expired", all.Silent.Load())
	list.gauge("outstanding_tls_handshake", all.Handshaking.Load())
	list.counter("ensemble_auth_success", all.Ensemble.Right.Load())
	list.counter("ensemble_auth_fail", all.Ensemble.Wrong.Load())
	list.counter("ensemble_auth_skip", all.Ensemble.Any.Load())
	list.counter("watch_bytes", all.WatchBytes.Load())
	list.addNumberSummary("node_created_watch_count", all.Watchers[wire.EventNodeCreated].Get())
	list.addNumberSummary("node_deleted_watch_count", all.Watchers[wire.EventNodeDeleted].Get())
	list.addNumberSummary("node_changed_watch_count", all.Watchers[wire.EventNodeDataChanged].Get())
	list.addNumberSummary("node_children_watch_count", all.Watchers[wire.EventNodeChildrenChanged].Get())
	list.counter("held_connections_closed", all.HoldClosed.Load())
	list.counter("request_throttle_wait_count", all.ThrottleWaits.Load())
	list.addPercentiles("readlatency", all.Reads.Get())
	list.addPercentiles("updatelatency", all.Writes.Get())
	for _, n := range all.Namespaces.List() {
		if n.Read.Count > 0 {
			list.add("read_per_namespace", n.Name, summarizeNumbers(n.Read), gauge)
		}
		if n.Written.Count > 0 {
			list.add("write_per_namespace", n.Name, summarizeNumbers(n.Written), gauge)
		}
		if n.QuotaExceeded > 0 {
			list.add("quota_exceeded_error_per_namespace", n.Name, n.QuotaExceeded, counter)
		}
	}
}

func (m *Monitor) addEngineMetrics(list *measurements) {
	counters := m.engineCounters()
	list.counter("looking_count", counters.Elections.Load())
	list.counter("diff_count", counters.Diffs.Load())
	list.counter("snap_count", counters.Snaps.Load())
	list.counter("commit_count", counters.Applied.Load())
	list.counter("stale_sessions_expired", counters.Expired.Load())
	list.counter("fsync_threshold_exceed_count", counters.SlowFsyncs.Load())
	list.counter("digest_mismatches_count", m.digestMismatches())
	list.counter("unrecoverable_error_count", 0) // the server exits on such an error
	list.addDurations("fsynctime", counters.Fsync.Get())
	list.addNumberSummary("sync_processor_batch_size", counters.Batches.Get())
	list.addDurations("snapshottime", counters.Snapshot.Get())
	list.addDurations("election_time", counters.Looking.Get())
	list.addDurations("unavailable_time", counters.Looking.Get())
	list.addDurations("leader_unavailable_time", counters.LookingToLead.Get())
	list.addDurations("hold_time", counters.Holds.Get())
	list.counter("resent_writes", counters.Resent.Load())
	list.addDurations("jvm_pause_time_ms", counters.Pauses.Get())
	start := &m.opt.Recovery
	var recovery latency.Histogram
	recovery.Add(start.Took)
	list.addDurations("dbinittime", recovery)
	replayed := int64(start.Replayed)
	list.gauge("startup_txns_loaded", summary{1, float64(replayed), float64(replayed), replayed, replayed, nil, nil})
}

func (m *Monitor) addQuorumMetrics(list *measurements) {
	m.runInLoop(func(r *replica.Replica) {
		if cfg := r.Core().Configuration(); cfg != nil {
			list.gauge("quorum_size", len(cfg.Voters()))
		}
		counters := m.engineCounters()
		list.counter("proposal_count", uint64(counters.Proposals.Count.Load()))
		list.addPercentiles("quorum_ack_latency", counters.Proposals.Acked.Get())
		acks := counters.Proposals.AckLatencies()
		for _, id := range slices.Sorted(maps.Keys(acks)) {
			list.add("ack_latency", fmt.Sprint(id), summarizeDurationsMs(acks[id]), gauge)
		}
		list.counter("learner_proposal_received_count", counters.Received.Load())
		list.counter("learner_commit_received_count", counters.Learned.Load())
		list.addDurations("follower_sync_time", counters.FollowerSync.Get())
		list.addDurations("observer_sync_time", counters.ObserverSync.Get())
		if r.Core().IsLeader() {
			m.addFollowerMetrics(list, r)
		}
	})
}

// addFollowerMetrics adds a leader's measurements. Learners include servers that follow without being members. zk_followers
// counts only the servers that report their mode as follower or observer, because Solr's admin page compares it with
// the number of such servers.
func (m *Monitor) addFollowerMetrics(list *measurements, r *replica.Replica) {
	var voters, observers, nonMembers, members int
	followers := r.Core().Followers()
	for _, s := range followers {
		if s.Member {
			members++
		}
		switch {
		case !s.UpToDate:
		case s.Voter:
			voters++
		case s.Member:
			observers++
		default:
			nonMembers++
		}
	}
	list.gauge("learners", len(followers))
	list.gauge("followers", members)
	list.gauge("synced_followers", voters)
	list.gauge("synced_observers", observers)
	list.gauge("synced_non_voting_followers", nonMembers)
	list.gauge("pending_syncs", len(followers)-voters-observers-nonMembers)
	if since := m.engineCounters().LeadsSince.Load(); since > 0 {
		list.gauge("leader_uptime", (time.Since(m.started) - time.Duration(since)).Milliseconds())
	}
	last, shortest, longest := m.proposalSizes()
	list.gauge("last_proposal_size", last)
	list.gauge("min_proposal_size", shortest)
	list.gauge("max_proposal_size", longest)
}

func peerState(s Status) string {
	switch s.role() {
	case role.Leader, role.Standalone:
		return "leading - " + s.Role.Phase
	case role.Follower:
		return "following - " + s.Role.Phase
	case role.Observer:
		return "observing - " + s.Role.Phase
	default:
		return s.Role.Mode
	}
}

// DescribeRole returns this server's role in words.
func (m *Monitor) DescribeRole() string {
	s := m.status()
	switch s.role() {
	case role.Leader:
		return fmt.Sprintf("leader of epoch %d", s.Role.Epoch)
	case role.Follower, role.Observer:
		return fmt.Sprintf("%s of server %d in epoch %d", s.role(), s.Role.Leader, s.Role.Epoch)
	default:
		return s.Role.Mode
	}
}
