package monitor

import (
	"cmp"
	"fmt"
	"math"
	"runtime/debug"
	measured "runtime/metrics"
	"strconv"
	"strings"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/zabkeeper/zabkeeper/node/internal/latency"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/wire"
)

// metrics exports the measurements to Prometheus. Counters have two names: that of ZooKeeper 3.9, and that of
// 3.10, which ends with _total. So dashboards for either version work.
type metrics struct{ m *Monitor }

// Describe implements prometheus.Collector. It describes nothing, because the metrics depend on the server's
// role.
func (metrics) Describe(chan<- *prometheus.Desc) {}

func (c metrics) Collect(out chan<- prometheus.Metric) {
	for _, f := range c.m.measurements() {
		help := "As ZooKeeper's " + f.name + "."
		var names, keys []string
		if f.key != "" {
			names, keys = []string{"key"}, []string{f.key}
		}
		desc := prometheus.NewDesc(f.name, help, names, nil)
		if s, ok := f.value.(summary); ok {
			out <- prometheus.MustNewConstSummary(desc, s.count, s.sum, s.quantiles, keys...)
			continue
		}
		value, err := strconv.ParseFloat(fmt.Sprint(f.value), 64)
		if err != nil { // the value is text, which Prometheus cannot show
			continue
		}
		valueType := prometheus.GaugeValue
		if f.kind == counter {
			valueType = prometheus.CounterValue
		}
		out <- prometheus.MustNewConstMetric(desc, valueType, value, keys...)
		if f.kind != gauge && !strings.HasSuffix(f.name, "_total") {
			out <- prometheus.MustNewConstMetric(prometheus.NewDesc(f.name+"_total", help, names, nil),
				prometheus.CounterValue, value, keys...)
		}
	}
	collectJVMMemoryMetrics(out)
	c.m.collectCapacity(out)
	c.m.collectProblems(out)
	c.m.collectAccess(out)
	c.collectZabkeeperMetrics(out)
}

// collectJVMMemoryMetrics reports this process's memory under the JVM metric names that dashboards for ZooKeeper use.
func collectJVMMemoryMetrics(out chan<- prometheus.Metric) {
	used := []measured.Sample{{Name: "/memory/classes/heap/objects:bytes"}}
	measured.Read(used)
	limit := float64(debug.SetMemoryLimit(-1)) // a negative limit changes nothing
	if limit == math.MaxInt64 {
		limit = -1 // as in Java
	}
	heap := float64(used[0].Value.Uint64())
	for name, value := range map[string]float64{
		"jvm_memory_bytes_used": heap, "jvm_memory_bytes_max": limit, // ZooKeeper 3.9
		"jvm_memory_used_bytes": heap, "jvm_memory_max_bytes": limit, // 3.10
	} {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, "Memory of this process, which has no JVM.", []string{"area"}, nil),
			prometheus.GaugeValue, value, "heap")
	}
}

// collectZabkeeperMetrics adds metrics that ZooKeeper does not have: whether this server is the leader and serves clients,
// and histograms of the duration of writes and syncs.
func (c metrics) collectZabkeeperMetrics(out chan<- prometheus.Metric) {
	flag := func(name, help string, on bool) {
		value := 0.0
		if on {
			value = 1
		}
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc(name, help, nil, nil), prometheus.GaugeValue, value)
	}
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc("zabkeeper_build_info", "Always 1, with the version of zabkeeper as a label.",
		[]string{"version"}, nil), prometheus.GaugeValue, 1, cmp.Or(c.m.opt.Program, c.m.opt.Version))
	status := c.m.status()
	flag("is_leader", "1 on the leader and on a standalone server, otherwise 0.", status.role().Leads())
	flag("is_serving", "1 while the server serves clients, otherwise 0.", status.Mode == state.ReadWrite)
	var margin *wire.Margin
	c.m.runInLoop(func(r *replica.Replica) { margin, _ = r.FaultTolerance(0) })
	if margin != nil {
		out <- prometheus.MustNewConstMetric(prometheus.NewDesc("spare_voters", "On a leader: how many more voters may fail without stopping writes.",
			nil, nil), prometheus.GaugeValue, float64(margin.Spare))
	}
	flag("writes_wait", "1 on a leader that cannot commit, because too few servers get its records on their disks.", status.writesWait)
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc("disk_stuck_seconds", "How long the disk has completed no write; 0 unless it is stuck.",
		nil, nil), prometheus.GaugeValue, status.stuckFor.Seconds())
	for _, certificate := range c.m.certificateExpiries() {
		due := 0.0
		if certificate.Due {
			due = 1
		}
		for _, f := range []struct {
			name, help string
			value      float64
		}{
			{"certificate_not_after_seconds", "When a certificate of this server expires, in seconds since 1970.", float64(certificate.At.Unix())},
			{"certificate_renewal_due", "1 when a certificate of this server should be renewed, otherwise 0.", due},
		} {
			out <- prometheus.MustNewConstMetric(prometheus.NewDesc(f.name, f.help, []string{"file"}, nil), prometheus.GaugeValue,
				f.value, certificate.File)
		}
	}
	out <- prometheus.MustNewConstMetric(prometheus.NewDesc("clock_seconds", "The server's wall clock, in seconds since 1970.",
		nil, nil), prometheus.GaugeValue, float64(c.m.wallMs())/1000)
	flag("members_differ", "1 while the members differ from this server's edited node table, otherwise 0.", status.membersDiffer)
	reload := c.m.lastReloadProblems()
	flag("reload_failed", "1 if the last reload of the settings has failed, otherwise 0.", reload.Failed())
	flag("restart_pending", "1 while settings that the last reload has read need a restart, otherwise 0.", len(reload.RestartPending) > 0)
	emitHistogram(out, "write_duration_seconds", "Time from the arrival of a write to its reply.",
		c.m.clientCounters().Writes.Get())
	emitHistogram(out, "fsync_duration_seconds", "Time to write and sync the log.", c.m.engineCounters().Fsync.Get())
}

func emitHistogram(out chan<- prometheus.Metric, name, help string, h latency.Histogram) {
	buckets := map[float64]uint64{}
	total := uint64(0)
	for i, n := range h.Counts[:latency.Buckets-1] {
		total += n
		buckets[latency.BucketUpperBound(i).Seconds()] = total
	}
	out <- prometheus.MustNewConstHistogram(prometheus.NewDesc(name, help, nil, nil), h.Count, h.Total.Seconds(), buckets)
}
