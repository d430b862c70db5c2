package audit

import (
	"sync/atomic"
	"time"
)

// The guard measures the disk again after this time, or after this many bytes of entries.
const (
	measureEvery = 100 * time.Millisecond
	measureBytes = 256 << 10
)

// diskSpaceGuard keeps the log from filling the disk of the server's data.
type diskSpaceGuard struct {
	mustYield atomic.Pointer[func() bool] // see Log.DropEntriesWhen

	// Only the goroutine that writes the log uses these:
	yields     bool
	measuredAt time.Time
	bytes      int // admitted since then
}

// admitEntry reports whether an entry of this length may be written.
func (g *diskSpaceGuard) admitEntry(now time.Time, length int) bool {
	mustYield := g.mustYield.Load()
	if mustYield != nil && (g.bytes >= measureBytes || now.Sub(g.measuredAt) >= measureEvery) {
		g.yields = (*mustYield)()
		g.measuredAt, g.bytes = now, 0
	}
	if !g.yields {
		g.bytes += length
	}
	return !g.yields
}
