package monitor

import (
	"fmt"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
)

// addMemoryMetrics adds, for each part of the state, its memory, its limit, and how often the limit has refused a request.
// It also adds the memory of the histories of watch events and results.
func (m *Monitor) addMemoryMetrics(list *measurements) {
	if m.standIn != nil {
		return
	}
	for _, usage := range m.clients.MemoryUsage() {
		list.add("state_bytes", usage.Part.String(), usage.Bytes, gauge)
		list.add("state_bytes_max", usage.Part.String(), usage.Max, gauge)
		refused := counters.MemoryLimitMetric(usage.Part)
		list.add(refused.Name, usage.Part.String(), refused.Of(m.clientCounters()).Load(), counter)
	}
	list.gauge("watch_history_bytes", m.clients.EventHistoryBytes())
	list.gauge("result_history_bytes", m.clients.ResultHistoryBytes())
	list.counter("watch_replays", m.clientCounters().Replays.Load())
}

// operatorWarning describes what needs an operator's attention although the server works; "" for nothing. Anyone may read it, so it
// names no client.
func (m *Monitor) operatorWarning() string {
	if m.standIn != nil {
		return ""
	}
	if m.engine.DiskFull() {
		return "the disk is full"
	}
	var full []string
	for _, usage := range m.clients.MemoryUsage() {
		if usage.NearLimit() {
			full = append(full, fmt.Sprintf("the %s is %d%% full", usage.Part, usage.Bytes*100/usage.Max))
		}
	}
	if disks, _ := m.treeSizeVersusDiskLimits(); disks.NearLimit() && len(full) == 0 {
		if cause := m.otherFilesSentencePrefix(); cause != "" {
			return cause + describeDiskUsage(disks, "the disks")
		}
		return describeDiskUsage(disks, "the disks") + "; see 'zabkeeper top'"
	}
	if len(full) == 0 {
		return ""
	}
	return "the memory for " + strings.Join(full, ", for ") + "; see 'zabkeeper top'"
}

var (
	nearLimitMetric = prometheus.NewDesc("state_near_limit",
		"The share of its memory limit that a part of the state uses, and the top-level znode above the largest subtree. "+
			"The largest client is hidden. Absent below three quarters.",
		[]string{"key", "subtree", "client"}, nil)
	troubleMetric = prometheus.NewDesc("trouble", "1 for each trouble that this server reports to 'zabkeeper status' and the web page.",
		[]string{"code", "severity"}, nil)
	diskFree       = prometheus.NewDesc("disk_free_bytes", "Free space for the log and for the snapshots.", []string{"key"}, nil)
	diskSize       = prometheus.NewDesc("disk_size_bytes", "Size of the file systems of the log and of the snapshots.", []string{"key"}, nil)
	quotasRefusing = prometheus.NewDesc("quotas_refusing", "Hard quotas that have refused writes of this server's clients lately.", nil, nil)
)

// collectCapacity adds what the alerts on memory, quotas and disk space need.
func (m *Monitor) collectCapacity(out chan<- prometheus.Metric) {
	if m.standIn != nil {
		return
	}
	for _, usage := range m.clients.MemoryUsage() {
		if usage.NearLimit() {
			subtree, client := redactedConsumerLabels(m.clients.TopConsumersOf(usage))
			out <- prometheus.MustNewConstMetric(nearLimitMetric, prometheus.GaugeValue, float64(usage.Bytes)/float64(usage.Max),
				usage.Part.String(), subtree, client)
		}
	}
	out <- prometheus.MustNewConstMetric(quotasRefusing, prometheus.GaugeValue, float64(len(m.clients.RecentlyExceededQuotas())))
	for _, d := range m.space.measure(m.disk.Dirs()) {
		if d.size > 0 {
			out <- prometheus.MustNewConstMetric(diskFree, prometheus.GaugeValue, float64(d.free), d.usedFor)
			out <- prometheus.MustNewConstMetric(diskSize, prometheus.GaugeValue, float64(d.size), d.usedFor)
		}
	}
}

// redactedConsumerLabels returns the label values for the largest users of memory: the top-level znode above the largest subtree,
// and the word "hidden" if one client stands out. Metrics have no access control, so they name no deeper path and no
// client.
func redactedConsumerLabels(h clients.TopConsumers) (subtree, client string) {
	if h.Subtree != "" {
		name, _, _ := strings.Cut(strings.TrimPrefix(h.Subtree, "/"), "/")
		subtree = "/" + name
	}
	if h.Client != "" {
		client = "hidden"
	}
	return subtree, client
}

// collectProblems adds a metric for each kind of problem that the server currently observes.
func (m *Monitor) collectProblems(out chan<- prometheus.Metric) {
	if m.standIn != nil {
		return
	}
	seen := map[diagnosis.Code]bool{}
	found := m.findProblems(nil)
	if len(m.clients.RecentlyExceededQuotas()) > 0 {
		found = append(found, diagnosis.Observation{Code: diagnosis.QuotaExceeded})
	}
	for _, o := range found {
		if !seen[o.Code] {
			out <- prometheus.MustNewConstMetric(troubleMetric, prometheus.GaugeValue, 1, string(o.Code), string(o.Code.Entry().Severity))
		}
		seen[o.Code] = true
	}
}

// spaceGauge measures free disk space. A disk that hangs must not block the other metrics, because they are the ones
// that report the hang.
type spaceGauge struct{ busy sync.Mutex }

// diskSpace is the free and total bytes of the file system that holds the snapshots or the log.
type diskSpace struct {
	usedFor    string // "snapshots" or "log"
	free, size int64
}

const diskSpaceTimeout = 200 * time.Millisecond

// measure returns the space on the file systems of the two directories. It returns nil if the disk takes longer than
// diskSpaceTimeout, or if an earlier call is still blocked.
func (g *spaceGauge) measure(snapshots, log string) []diskSpace {
	if !g.busy.TryLock() {
		return nil
	}
	done := make(chan []diskSpace, 1)
	go func() {
		list := []diskSpace{{usedFor: "snapshots"}, {usedFor: "log"}}
		for i, dir := range []string{snapshots, log} {
			list[i].free, list[i].size = resources.DiskSpace(dir)
		}
		g.busy.Unlock()
		done <- list
	}()
	select {
	case list := <-done:
		return list
	case <-time.After(diskSpaceTimeout):
		return nil
	}
}
