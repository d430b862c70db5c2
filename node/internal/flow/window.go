package flow

// All writes pass through one queue, so every client waits behind whatever the others have in flight. A window limits a
// connection's share of that queue by time: it narrows while writes take much longer than on an idle cluster. Time covers multis,
// watchers and disks alike, so no model of their costs is needed.

const (
	millisecond = 1_000_000

	// The delay that writers may add to twice the fastest write. Large batches need tens of milliseconds, so the shorter
	// delay applies only while an interactive client benefits from it. This server does not know about interactive clients
	// of other servers.
	interactiveDelay = 10 * millisecond
	bulkDelay        = 100 * millisecond

	// A client counts as interactive for interactivePeriod after a write of up to interactiveBytes that was its only one in flight.
	interactiveBytes  = 4 << 10
	interactivePeriod = 2000 * millisecond

	// baselinePeriod is how long even the narrowest windows must be slow until the cluster itself counts as slower.
	baselinePeriod = 5000 * millisecond

	// writeOverhead is the number of bytes that a write counts in addition to its body.
	writeOverhead = 32
	windowMax     = 64 << 20 // in bytes
)

// Window limits a connection's writes in flight. One write of any size always fits.
type Window struct {
	size   int // the limit in bytes; 0 before the first write
	bytes  int // in flight
	writes int // in flight
	sample sample
}

// sample is the write in flight whose latency is being measured.
type sample struct {
	position int   // among the writes in flight, from 1; 0 for none
	at       int64 // when it was submitted
	bytes    int   // the bytes in flight at that time
}

// Full reports whether the next write must wait.
func (w *Window) Full() bool { return w.writes > 0 && w.bytes >= w.size }

// belowLowWater reports whether a connection that waits for its window may continue.
func (w *Window) belowLowWater() bool { return w.bytes <= w.size/4*3 }

// Opened reports whether the window has a size.
func (w *Window) Opened() bool { return w.size > 0 }

// Open sets the size for the first write; see Baseline.FirstWindow.
func (w *Window) Open(size int) { w.size = size }

// Add counts a submitted write. If it returns true, the caller must call Time. The write that fills the window is timed in place
// of an earlier one, because it waits longest.
func (w *Window) Add(bodyBytes int) (timed bool) {
	w.bytes += bodyBytes + writeOverhead
	w.writes++
	return w.sample.position == 0 || w.Full() && w.sample.bytes < w.size
}

// Time begins to time the latest write.
func (w *Window) Time(now int64) { w.sample = sample{position: w.writes, at: now, bytes: w.bytes} }

// Complete counts the oldest write as answered, and adjusts the window and the baseline if it was timed. owner identifies the
// connection.
func (w *Window) Complete(bodyBytes int, now int64, owner uint64, baseline *Baseline) {
	w.bytes -= bodyBytes + writeOverhead
	w.writes--
	if w.sample.position == 0 {
		return
	}
	w.sample.position--
	if w.sample.position > 0 {
		return
	}
	took := now - w.sample.at
	baseline.note(took, now)
	if w.writes == 0 && w.sample.bytes == bodyBytes+writeOverhead && bodyBytes <= interactiveBytes {
		baseline.interactive = owner
		baseline.interactiveUntil = now + interactivePeriod
	}
	w.adjust(took, baseline.target(owner, now), baseline)
}

func (w *Window) adjust(took, target int64, baseline *Baseline) {
	used := w.sample.bytes
	switch {
	case took > target && used >= baseline.WindowMin:
		if w.size == baseline.WindowMin {
			baseline.fastestIsSuspect = true
		}
		// Aim a little below the target, but do not give up more than seven eighths for one slow sync.
		wantedSize := int(int64(used) * target / took * 3 / 4)
		w.size = max(min(w.size, max(wantedSize, w.size/8)), baseline.WindowMin)
	case took > target || used < w.size: // this connection is not the cause, or needs no more
	case took <= target/4*3:
		w.size = min(2*used, windowMax)
	default:
		w.size = min(used+used/8, windowMax)
	}
}

// Baseline is what the windows of a server share: how fast writes can be, and which connection is interactive.
type Baseline struct {
	// WindowMin is the narrowest window. Set it before the first use.
	WindowMin int

	hasSample bool
	fastest   int64 // the latency of the fastest write

	// Under a sustained flood, no write is as fast as on an idle cluster, so fastest is not forgotten with time. It is replaced by
	// the fastest write of a period only if it is suspect, because a connection was too slow even with the narrowest window.
	periodBegan      int64
	fastestInPeriod  int64
	fastestIsSuspect bool

	interactive      uint64 // the connection that was last interactive
	interactiveUntil int64
}

func (b *Baseline) note(took, now int64) {
	if !b.hasSample {
		b.hasSample = true
		b.fastest = took
		b.beginPeriod(took, now)
	}
	b.fastest = min(b.fastest, took)
	b.fastestInPeriod = min(b.fastestInPeriod, took)
	if now-b.periodBegan < baselinePeriod {
		return
	}
	if b.fastestIsSuspect {
		b.fastest = b.fastestInPeriod
	}
	b.beginPeriod(took, now)
}

func (b *Baseline) beginPeriod(took, now int64) {
	b.periodBegan = now
	b.fastestInPeriod = took
	b.fastestIsSuspect = false
}

// target returns how long the writes of a connection may take.
func (b *Baseline) target(owner uint64, now int64) int64 {
	if now < b.interactiveUntil && owner != b.interactive {
		return 2*b.fastest + interactiveDelay
	}
	return 2*b.fastest + bulkDelay
}

// FirstWindow returns the size of a new window. It grows with the distance to the leader, because a burst would otherwise need many
// round trips to open it.
func (b *Baseline) FirstWindow() int {
	return int(min(int64(b.WindowMin)*(4+2*b.fastest/millisecond), windowMax))
}
