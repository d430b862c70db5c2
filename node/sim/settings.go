package sim

import "cmp"

// settings are the settings in which the servers of a cluster may differ, as they do during a rolling change. A zero
// field means the value of the whole run.
type settings struct {
	minSessionMs, maxSessionMs int32
	snapshotEvery              int
	stepBytes                  int
}

// longSessionMs is a session timeout that only some servers grant.
const longSessionMs = 24_000

// randomSettings returns the settings of each server, or nil in the runs whose servers are all alike. Every server
// grants patientTimeoutMs, on which the checks of progress rely.
func (w *World) randomSettings() (each []settings) {
	r := w.randomStream(70)
	if w.mode == Lasting || w.params.migrates || r.IntN(2) == 0 {
		return nil
	}
	for range w.params.servers + w.params.spares {
		each = append(each, settings{
			maxSessionMs:  []int32{0, patientTimeoutMs}[r.IntN(2)],
			snapshotEvery: []int{0, 10 + r.IntN(200)}[r.IntN(2)],
			stepBytes:     []int{0, 1_000, 256 << 10}[r.IntN(3)],
		})
	}
	return each
}

// settings returns this server's settings, with the run's values filled in.
func (s *server) settings() settings {
	p := &s.w.params
	var own settings
	if int(s.id) <= len(p.settings) {
		own = p.settings[s.id-1]
	}
	return settings{
		minSessionMs:  cmp.Or(own.minSessionMs, minSessionMs),
		maxSessionMs:  cmp.Or(own.maxSessionMs, 60_000),
		snapshotEvery: cmp.Or(own.snapshotEvery, p.snapshotEvery),
		stepBytes:     cmp.Or(own.stepBytes, p.stepBytes),
	}
}
