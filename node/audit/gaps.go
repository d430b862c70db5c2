package audit

import (
	"errors"
	"fmt"
	"sync/atomic"
	"time"
)

// reportEvery is the shortest time between two reports of lost entries.
const reportEvery = time.Minute

// The reasons for dropping an entry.
var (
	errSlowDisk = errors.New("its disk is too slow")
	errNoSpace  = errors.New("the server needs the remaining disk space for its data; rotate the file, and move the old one to another disk")
)

// lostEntries counts the entries that are missing from the log, and reports them at a bounded rate. Only the goroutine that writes
// the log calls its methods.
type lostEntries struct {
	path   string
	report func(error)
	total  atomic.Uint64

	unreported int
	cause      error            // of the latest gap
	quietUntil <-chan time.Time // nil if the next gap may be reported at once
}

// add notes that entries were lost.
func (g *lostEntries) add(count int, cause error) {
	if count == 0 {
		return
	}
	g.total.Add(uint64(count))
	g.unreported += count
	g.cause = cause
	if g.quietUntil == nil {
		g.reportUnreported()
	}
}

// reportUnreported reports the entries that were lost since the last report, if there are any.
func (g *lostEntries) reportUnreported() {
	g.quietUntil = nil
	if g.unreported == 0 {
		return
	}
	entries := "entries"
	if g.unreported == 1 {
		entries = "entry"
	}
	g.report(fmt.Errorf("the audit log %s has lost %d %s: %w", g.path, g.unreported, entries, g.cause))
	g.unreported = 0
	g.quietUntil = time.After(reportEvery)
}
