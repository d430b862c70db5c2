package monitor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/internal/system/resources"
	"github.com/zabkeeper/zabkeeper/node/clients"
	"github.com/zabkeeper/zabkeeper/node/faults"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
)

// The thresholds here and in recent.go must match those in packaging/monitoring/alerts.yaml.
const (
	// filesLowPercent is the percentage of file descriptors in use above which a server reports that it is running out of
	// them.
	filesLowPercent = 85
	// A disk is nearly full when less than a tenth of it is free, unless diskEnoughBytes are left.
	diskEnoughBytes = 5 << 30
	// A disk is also nearly full when it has no space for two more snapshots and diskLogBytes of log.
	diskLogBytes = 128 << 20
)

// observations collects what is wrong with a server.
type observations []diagnosis.Observation

func (o *observations) add(code diagnosis.Code, format string, args ...any) {
	*o = append(*o, diagnosis.Observation{Code: code, Evidence: fmt.Sprintf(format, args...)})
}

// findProblems returns what is wrong with this server. It does not wait for the disk. Anyone may read the result, so it
// names no client, and it names a znode only if the asking client could list that znode. The argument may be nil.
func (m *Monitor) findProblems(asker *clients.Conn) observations {
	found := observations(m.engine.Problems())
	now := m.sampleCounters()
	m.reportServingProblems(&found)
	m.reportMemoryPressure(&found, now)
	m.reportTreeNearDiskLimit(&found, now)
	m.reportLowDiskSpace(&found)
	m.reportLargeAuditLog(&found)
	m.reportLowFileDescriptors(&found)
	for _, c := range m.certificateExpiries() {
		if c.Rejected != "" {
			found.add(diagnosis.RenewalRejected, "it keeps its old certificate between servers: %s", c.Rejected)
		}
		if c.Due {
			found.add(diagnosis.CertificateExpires, "%s", c.Fact())
		}
	}
	found = append(found, m.lastReloadProblems().Observations()...)
	if m.opt.Caveat != "" {
		found.add(diagnosis.Reported, "%s", m.opt.Caveat)
	}
	if m.faults != nil {
		if injected := m.faults.Current(); injected != (faults.Faults{}) {
			found.add(diagnosis.FaultsInjected, "%s", injected)
		}
	}
	m.reportRecentInstability(&found, now)
	m.reportOversizedMessages(&found, asker)
	return found
}

func (m *Monitor) reportOversizedMessages(found *observations, asker *clients.Conn) {
	for _, long := range m.clients.LongMessages(shortWindow) {
		path := "a znode"
		if asker != nil {
			path = asker.RedactedPathOf(&long)
		}
		if long.Bytes == 0 { // the server stopped counting at the limit, so the size is unknown
			found.add(diagnosis.LargeZnode, "a %s for %s was refused, and the limit is %d bytes", long.Kind, path, long.Limit)
		} else {
			found.add(diagnosis.LargeZnode, "a %s for %s had %d bytes, and the limit is %d", long.Kind, path, long.Bytes, long.Limit)
		}
	}
}

func (m *Monitor) reportServingProblems(found *observations) {
	status := m.status()
	switch status.Mode {
	case state.ReadWrite:
	case state.ReadOnly:
		found.add(diagnosis.NoService, "it has no leader, and serves only read-only clients")
	case state.Hidden, state.Mirrored:
		found.add(diagnosis.Waiting, "%s", m.mirrorWaitReason())
		if m.treeIsIncomplete() {
			found.add(diagnosis.TreeIncomplete, "%s", m.mirrorWaitReason())
		}
	default:
		code := diagnosis.NoService
		if status.Role.AwaitsVoters {
			code = diagnosis.VotersMissing
		}
		found.add(code, "%s", cmp.Or(status.Role.Why, "it has no leader, or is still catching up"))
	}
	for _, text := range m.failedDialsWhileLeaderless() {
		found.add(diagnosis.NoService, "it %s", text)
	}
	if status.membersDiffer {
		found.add(diagnosis.MembersDiffer, "%s", status.Waiting)
	}
}

// treeIsIncomplete reports whether a command that replaces the whole tree, such as a restore, has done only a part of
// its work.
func (m *Monitor) treeIsIncomplete() bool {
	m.state.RLock()
	defer m.state.RUnlock()
	mirror := m.state.Current().Tree.Mirror()
	last, copies := mirror.Original()
	return copies && last == 0 && mirror.TakeBack() == nil
}

func (m *Monitor) reportMemoryPressure(found *observations, now counts) {
	before := m.recent.countsAtWindowStart(shortWindow)
	for _, usage := range m.clients.MemoryUsage() {
		if !usage.NearLimit() {
			continue
		}
		evidence := fmt.Sprintf("the memory for the %s is %d%% full", usage.Part, usage.Bytes*100/usage.Max)
		if refused := now.refused[usage.Part] - before.refused[usage.Part]; refused > 0 {
			found.add(diagnosis.MemoryFull, "%s, and %s refused in the last %s", evidence, requestCountPhrase(refused), formatWindow(shortWindow))
		} else if usage.Bytes >= usage.Max {
			found.add(diagnosis.MemoryFull, "%s", evidence)
		} else {
			found.add(diagnosis.MemoryLow, "%s", evidence)
		}
	}
}

func requestCountPhrase(n uint64) string {
	if n == 1 {
		return "1 request was"
	}
	return fmt.Sprintf("%d requests were", n)
}

func (m *Monitor) reportLowDiskSpace(found *observations) {
	if m.engine.DiskFull() {
		return // the engine already reports a full disk
	}
	m.state.RLock()
	needed := 2*m.state.Current().Tree.Bytes() + diskLogBytes
	m.state.RUnlock()
	for _, d := range m.recent.lastSpace() {
		if d.size > 0 && d.free < max(needed, min(d.size/10, diskEnoughBytes)) {
			found.add(diagnosis.DiskLow, "the disk for the %s has %d of %d MiB left", d.usedFor, d.free>>20, d.size>>20)
			return // both directories are usually on the same disk
		}
	}
}

// reportLowFileDescriptors reports when file descriptors run low. It counts connections instead of open files, because listing the
// open files for every status request would take too long.
func (m *Monitor) reportLowFileDescriptors(found *observations) {
	limit := resources.FitClients(0, 1)
	if open := m.clients.ConnectionCount(); limit > 0 && open*100 > limit*filesLowPercent {
		found.add(diagnosis.FilesLow, "%d connections are open, and the limit of open files allows %d", open, limit)
	}
}

// ownStatistics returns the figures for the web page and 'zabkeeper status'.
func (m *Monitor) ownStatistics() *diagnosis.Figures {
	m.clients.FlushConnCounters()
	reads := m.clients.Counters.ReadsWithoutPings.Get()
	writes := m.clients.Counters.Writes.Get()
	f := &diagnosis.Figures{
		UptimeMs: time.Since(m.started).Milliseconds(),
		Reads:    int64(reads.Count),
		Writes:   int64(writes.Count),
		ReadMs:   reads.Total.Seconds() * 1000,
		WriteMs:  writes.Total.Seconds() * 1000,
	}
	now := m.sampleCounters()
	f.RecentWriteMs = m.recent.meanMs(now, func(c counts) durations { return c.writes })
	f.RecentSyncMs = m.recent.meanMs(now, func(c counts) durations { return c.fsyncs })
	f.Clients = new(0)
	for _, c := range m.clients.Connections() {
		if session, _ := c.Session(); session != 0 {
			*f.Clients++
		}
	}
	for _, usage := range m.clients.MemoryUsage() {
		f.Memory = append(f.Memory, diagnosis.Memory{Part: usage.Part.String(), Bytes: usage.Bytes, Max: usage.Max})
	}
	m.state.RLock()
	defer m.state.RUnlock()
	m.state.Watches.Lock()
	defer m.state.Watches.Unlock()
	s := m.state.Current()
	f.Sessions = int64(s.Tree.SessionCount())
	f.Watches = int64(s.Watches.Count())
	f.DataBytes = s.Tree.DataBytes()
	return f
}
