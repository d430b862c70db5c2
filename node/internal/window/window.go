// Package window limits the writes that one connection has in flight.
//
// All writes pass through one queue, so every client waits behind whatever the others have in flight. A connection's
// window therefore narrows while its writes take much longer than they would on an idle cluster. The measured latency
// includes the effects of multis, watchers and disks alike, so no model of their costs is needed.
//
// Contract.
//
//   - One write of any size always fits.
//   - The latency on an idle cluster (IdleWriteLatency) is never measured with a write that has waited for another. So windows
//     cannot move their own target.
//   - The caller guards a Window with a lock, and only the event loop calls CompleteOldestWrite. IdleWriteLatency and FsyncTime
//     need no lock.
package window

import (
	"time"

	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

const (
	// delayMax is added to twice the IdleWriteLatency to give the target latency. Large batches need tens of milliseconds.
	delayMax = 30 * time.Millisecond

	// writeOverhead is the number of bytes that a write counts in addition to its body.
	writeOverhead = 32
	bytesMax      = 64 << 20
)

// Window is the window of one connection.
type Window struct {
	baseline  *IdleWriteLatency
	sizeMin   int
	size      int // the limit in bytes; 0 before the first write
	bytes     int // in flight
	longBytes int // of those writes in flight that are longer than sizeMin
	writes    int // in flight
	sample    sample
}

// sample is the write in flight whose latency is being measured.
type sample struct {
	position int           // among the writes in flight, from 1; 0 for none
	at       time.Duration // when it was submitted
	applied  zxid.Zxid     // what the server had applied at that time
	bytes    int           // the bytes in flight at that time
}

// New returns a window that never gets narrower than sizeMin bytes.
func New(baseline *IdleWriteLatency, sizeMin int) Window {
	return Window{baseline: baseline, sizeMin: sizeMin}
}

// Full reports whether the next write must wait.
func (w *Window) Full() bool { return w.writes > 0 && w.bytes >= w.size }

// Bytes returns the length of the writes in flight.
func (w *Window) Bytes() int { return w.bytes }

// LargeWriteBytes is Bytes for the writes that are longer than the narrowest window.
func (w *Window) LargeWriteBytes() int { return w.longBytes }

// BelowLowWater reports whether a connection that waits for its window may continue.
func (w *Window) BelowLowWater() bool { return w.bytes <= w.size/4*3 }

// Add counts a submitted write. If it returns true, the caller must call StartTiming to measure this write's latency. A write
// that fills the window waits longest. So it is measured in place of an earlier write that is still being timed, unless
// that one filled the window too.
func (w *Window) Add(bodyBytes int) (timed bool) {
	w.bytes += bodyBytes + writeOverhead
	w.writes++
	if bodyBytes > w.sizeMin {
		w.longBytes += bodyBytes
	}
	return w.sample.position == 0 || w.Full() && w.sample.bytes < w.size
}

// StartTiming begins to measure the latency of the latest write. The zxid is the last record that the server has applied.
func (w *Window) StartTiming(now time.Duration, applied zxid.Zxid) {
	if w.size == 0 {
		// The first size grows with the baseline latency, because a burst would otherwise need many round trips to open
		// the window.
		w.size = int(min(int64(w.sizeMin)*(4+2*w.baseline.estimated().Milliseconds()), bytesMax))
	}
	w.sample = sample{position: w.writes, at: now, applied: applied, bytes: w.bytes}
}

// CompleteOldestWrite counts the oldest write as applied in record z. If that write was being timed, it adjusts the window.
func (w *Window) CompleteOldestWrite(bodyBytes int, now time.Duration, z zxid.Zxid) {
	w.bytes -= bodyBytes + writeOverhead
	w.writes--
	if bodyBytes > w.sizeMin {
		w.longBytes -= bodyBytes
	}
	if w.sample.position == 0 {
		return
	}
	w.sample.position--
	if w.sample.position > 0 {
		return
	}
	took := now - w.sample.at
	alone := z == w.sample.applied+1 && w.writes == 0
	if alone && bodyBytes < w.sizeMin {
		w.baseline.observeUnloadedWrite(took)
	}
	w.resize(took)
}

func (w *Window) resize(took time.Duration) {
	used := w.sample.bytes
	target := 2*w.baseline.Get() + delayMax
	switch {
	case took > target && used >= w.sizeMin:
		// Aim a little below the target, but keep at least an eighth of the window, because the cause may be a single
		// slow fsync.
		wantedSize := int(int64(used) * int64(target) / int64(took) * 3 / 4)
		w.size = max(min(w.size, max(wantedSize, w.size/8)), w.sizeMin)
	case took > target || used < w.size: // this connection is not the cause, or needs no more
	default:
		// Grow only as far as the target, because the other windows grow at the same time.
		w.size = int(min(int64(used)*int64(target)/int64(max(took, target/2)), bytesMax))
	}
}
