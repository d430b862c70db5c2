package monitor

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/protocol/role"
	"github.com/zabkeeper/zabkeeper/node/internal/diskspace"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// treeSizeVersusDiskLimits compares the tree with what the disks of a quorum can carry, and with what this server's own disk can.
func (m *Monitor) treeSizeVersusDiskLimits() (cluster, own usage.Usage) {
	m.state.RLock()
	bytes := m.state.Current().Tree.Bytes()
	m.state.RUnlock()
	return usage.Usage{Bytes: bytes, Max: m.state.DiskLimit().Bytes()}, usage.Usage{Bytes: bytes, Max: m.disk.SpaceGauge().TreeCapacityBytes()}
}

func describeDiskUsage(u usage.Usage, disks string) string {
	return fmt.Sprintf("the tree takes %d%% of the %d MiB that %s can carry", u.Bytes*100/u.Max, u.Max>>20, disks)
}

// otherFilesSentencePrefix returns the beginning of a sentence if other files are the reason for a low limit, and otherwise "".
func (m *Monitor) otherFilesSentencePrefix() string {
	if !m.state.DiskLimit().IsFilledByOthers() {
		return ""
	}
	disk := m.disk.SpaceGauge().Disk()
	return fmt.Sprintf("other files take %d of the disk's %d MiB, so ", disk.OtherBytes()>>20, disk.Size>>20)
}

func (m *Monitor) diskLimits() diagnosis.DiskLimits {
	_, own := m.treeSizeVersusDiskLimits()
	byOthers := m.disk.SpaceGauge().IsFilledByOthers(own.Bytes)
	return diagnosis.DiskLimits{
		Disk:           m.disk.SpaceGauge().Disk(),
		TreeBytesMax:   m.state.DiskLimit().Bytes(),
		FilledByOthers: byOthers,
		FilledByTree:   own.NearLimit() && !byOthers,
	}
}

// reportTreeNearDiskLimit reports a tree that is too large for the disks, or nearly so. A follower needs a refusal as evidence,
// because its leader may not apply the limit.
func (m *Monitor) reportTreeNearDiskLimit(found *observations, now counts) {
	cluster, own := m.treeSizeVersusDiskLimits()
	cause := m.otherFilesSentencePrefix()
	if !cluster.NearLimit() {
		if own.NearLimit() {
			found.add(diagnosis.DiskLimitNear, "%s, and growth is not refused for this disk", cause+describeDiskUsage(own, "its own disk"))
		}
		return
	}
	evidence := cause + describeDiskUsage(cluster, "the disks")
	if refused := now.refusedForDisks - m.recent.countsAtWindowStart(shortWindow).refusedForDisks; refused > 0 {
		found.add(diagnosis.DiskLimit, "%s, and %s refused in the last %s", evidence, requestCountPhrase(refused), formatWindow(shortWindow))
	} else if cluster.Bytes >= cluster.Max && role.Role(m.engine.Role().Mode).Leads() {
		found.add(diagnosis.DiskLimit, "%s", evidence)
	} else {
		found.add(diagnosis.DiskLimitNear, "%s, and growth is refused at 100%%", evidence)
	}
}

func (m *Monitor) auditStatus() diskspace.AuditStatus {
	if m.opt.Audit == nil {
		return diskspace.AuditStatus{}
	}
	return m.opt.Audit()
}

func (m *Monitor) reportLargeAuditLog(found *observations) {
	a := m.auditStatus()
	if !m.disk.SpaceGauge().AuditLogNeedsRotation(a.AuditFile) {
		return
	}
	evidence := fmt.Sprintf("%s has %d MiB, and the data's disk has %d MiB left", a.Path, a.Bytes>>20, a.Disk.Free>>20)
	if a.Lost > 0 {
		evidence += fmt.Sprintf("; entries lost since the start: %d", a.Lost)
	}
	found.add(diagnosis.AuditLogLarge, "%s", evidence)
}

// addDiskMetrics adds the limit that the disks set for the tree, whether snapshots keep failing, and the entries that the audit log
// has lost.
func (m *Monitor) addDiskMetrics(list *measurements) {
	if m.standIn != nil {
		return
	}
	list.gauge("disk_tree_bytes_max", m.state.DiskLimit().Bytes())
	failing := 0
	if slices.ContainsFunc(m.engine.Problems(), func(o diagnosis.Observation) bool { return o.Code == diagnosis.SnapshotsFail }) {
		failing = 1
	}
	list.gauge("snapshots_failing", failing)
	list.counter("audit_entries_lost", m.auditStatus().Lost)
}
