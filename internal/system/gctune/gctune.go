// Package gctune adjusts the garbage collector to what a process does: recover, serve, or be idle.
package gctune

import (
	"math"
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"time"
)

// How far the heap may grow before a garbage collection. A small heap may grow
// several times over, which saves CPU time. A large one must not double the
// memory of the process.
const (
	heapSlackBytes  = 96 << 20
	gcPercentMin    = 20
	gcPercentMax    = 800
	gcPercentEnvVar = "GOGC"
)

// After a period of load, an idle server returns memory to the operating system once. It waits a while first, in case
// another burst follows, which would spend much of its time on getting the pages back.
const (
	idleCheckEvery     = time.Second
	idleAllocatedBytes = 512 << 10 // an idle server allocates at most this much between two checks
	idleChecks         = 2         // a server is idle after this many such checks in a row
	loadAllocatedBytes = 16 << 20  // less than this does not count as load
	keepChecks         = 30        // memory stays for this many checks after a burst, unless it is scarce
)

// Relax makes garbage collections rare. That suits a load generator, which
// must not take CPU time from the servers it measures.
func Relax() { setPercent(gcPercentMax) }

// Postpone lets a small heap grow to 8 MB, instead of 4 MB, before a collection. That suits a command that allocates
// little after its start, and then usually needs no collection at all.
func Postpone() { setPercent(200) }

// Tighten makes garbage collections frequent. That suits recovery: a server
// must not need much more memory when it starts than later. A collection takes little
// time, because znodes have no pointers.
func Tighten() { setPercent(gcPercentMin) }

// Limit sets the runtime's soft memory limit, so that the collector works harder before the process runs out of memory.
// The argument is the available memory in bytes, or 0 if that is unknown. Limit leaves headroom for the program's code
// and the kernel's buffers. It keeps any limit that the operator has set, including GOMEMLIMIT=off.
func Limit(memory int64) {
	if memory > 0 && os.Getenv("GOMEMLIMIT") == "" && debug.SetMemoryLimit(-1) == math.MaxInt64 {
		debug.SetMemoryLimit(memory - min(max(memory/10, 48<<20), memory/4))
	}
}

func setPercent(percent int) {
	if os.Getenv(gcPercentEnvVar) == "" {
		debug.SetGCPercent(percent)
	}
}

// Pace adjusts the garbage collector to the size of the live heap, and returns memory to the operating system when the
// server is idle, until the channel is closed. The argument 'memory' is the available memory, as for Limit. Pace does
// nothing if the operator has set GOGC.
func Pace(memory int64, stop <-chan struct{}) {
	if os.Getenv(gcPercentEnvVar) != "" {
		return
	}
	ticker := time.NewTicker(idleCheckEvery)
	defer ticker.Stop()
	pace(memory, ticker.C, stop)
}

// pace sets the GC percentage at each tick, and also after each collection. Ticks alone are too rare: with the
// percentage for a small heap, a growing heap could multiply between two of them.
func pace(memory int64, ticks <-chan time.Time, stop <-chan struct{}) {
	current := 0
	// Ignore what was allocated so far. Recovery happens only once, so it does not count as a burst that may recur.
	idle := idleDetector{checked: sumOf("/gc/heap/allocs:bytes")}
	collected := nextCollection()
	for {
		// GOGC is a percentage of the live heap and the roots.
		percent := gcPercent(sumOf("/gc/heap/live:bytes", "/gc/scan/stack:bytes", "/gc/scan/globals:bytes"))
		if percent != current {
			debug.SetGCPercent(percent)
			current = percent
		}
		select {
		case <-collected:
			collected = nextCollection()
		case <-ticks:
			if idle.check(sumOf("/gc/heap/allocs:bytes"), isScarce(memory)) {
				debug.FreeOSMemory()
			}
		case <-stop:
			return
		}
	}
}

// isScarce reports whether the process holds more than two thirds of the available memory. The argument is that memory
// in bytes, or 0 if it is unknown.
func isScarce(memory int64) bool {
	held := int64(sumOf("/memory/classes/total:bytes")) - int64(sumOf("/memory/classes/heap/released:bytes"))
	return memory > 0 && held > memory/3*2
}

// nextCollection returns a channel that is closed during the sweep of the next garbage collection that begins.
func nextCollection() <-chan struct{} {
	collected := make(chan struct{})
	// Allocate an object that contains a pointer. The runtime packs tiny objects without pointers into shared blocks,
	// and the cleanups of such objects may never run.
	garbage := new(*byte)
	runtime.AddCleanup(garbage, func(c chan struct{}) { close(c) }, collected)
	return collected
}

// sumOf adds up metrics of the runtime.
func sumOf(names ...string) (sum uint64) {
	samples := make([]metrics.Sample, len(names))
	for i, name := range names {
		samples[i].Name = name
	}
	metrics.Read(samples)
	for _, s := range samples {
		sum += s.Value.Uint64()
	}
	return sum
}

// gcPercent returns the percentage that lets the heap grow by heapSlackBytes,
// within limits.
func gcPercent(baseBytes uint64) int {
	if baseBytes == 0 {
		return gcPercentMax
	}
	return int(min(max(heapSlackBytes*100/baseBytes, gcPercentMin), gcPercentMax))
}

// idleDetector tells when a load is over.
type idleDetector struct {
	checked uint64 // the total of allocated bytes at the last check
	freed   uint64 // that total when memory was last returned
	burst   uint64 // the bytes allocated since the server was last idle
	idle    int    // how many checks in a row found the server idle
	keep    int    // for how many more checks the memory of the last burst stays
}

// check gets the total of bytes allocated so far, and reports whether to return
// memory now.
func (d *idleDetector) check(allocated uint64, scarce bool) bool {
	d.idle++
	d.keep = max(d.keep-1, 0)
	if added := allocated - d.checked; added > idleAllocatedBytes {
		d.idle = 0
		d.burst += added
		// Postpone returning memory only after a real load. If small bursts counted too, regular small work, such as
		// monitoring, would postpone it forever.
		if d.burst >= loadAllocatedBytes {
			d.keep = keepChecks
		}
	}
	d.checked = allocated
	if d.idle < idleChecks {
		return false
	}
	d.burst = 0
	if allocated-d.freed < loadAllocatedBytes || d.keep > 0 && !scarce {
		return false
	}
	d.freed = allocated
	return true
}
