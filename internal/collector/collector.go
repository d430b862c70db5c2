// Package collector adjusts the garbage collector to what a process does: recover, serve, or be idle.
package collector

import (
	"math"
	"os"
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
	gcAdjustEvery   = time.Second
	gcPercentEnvVar = "GOGC"
)

// After each load, an idle server returns memory to the operating system once.
const (
	idleAllocatedBytes = 512 << 10 // an idle server allocates at most this much between two checks
	idleChecks         = 2         // a server is idle after this many such checks in a row
	loadAllocatedBytes = 16 << 20  // less than this does not count as load
)

// Relax makes garbage collections rare. That suits a load generator, which
// must not take CPU time from the servers it measures.
func Relax() { setPercent(gcPercentMax) }

// Tighten makes garbage collections frequent. That suits recovery: a server
// must not need much more memory when it starts than later. A collection takes little
// time, because znodes have no pointers.
func Tighten() { setPercent(gcPercentMin) }

// Limit makes the collector work harder before the process outgrows memory, which is in bytes, or 0 if unknown. It
// leaves a margin for the program itself and the kernel's buffers. It keeps any limit that the operator has set, including
// GOMEMLIMIT=off.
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

// Pace adjusts the garbage collector to the size of the live heap, and
// returns memory to the operating system when the server is idle, until stop is
// closed. It does nothing if the operator has set GOGC.
func Pace(stop <-chan struct{}) {
	if os.Getenv(gcPercentEnvVar) != "" {
		return
	}
	sample := []metrics.Sample{
		{Name: "/gc/heap/allocs:bytes"},
		// GOGC is a percentage of these: the live heap and the roots.
		{Name: "/gc/heap/live:bytes"}, {Name: "/gc/scan/stack:bytes"}, {Name: "/gc/scan/globals:bytes"},
	}
	ticker := time.NewTicker(gcAdjustEvery)
	defer ticker.Stop()
	current := 0
	var idle idleDetector
	for {
		metrics.Read(sample)
		base := uint64(0)
		for _, s := range sample[1:] {
			base += s.Value.Uint64()
		}
		percent := gcPercent(base)
		if percent != current {
			debug.SetGCPercent(percent)
			current = percent
		}
		if idle.check(sample[0].Value.Uint64()) {
			debug.FreeOSMemory()
		}
		select {
		case <-ticker.C:
		case <-stop:
			return
		}
	}
}

// gcPercent returns the percentage that lets the heap grow by heapSlackBytes,
// within limits.
func gcPercent(baseBytes uint64) int {
	if baseBytes == 0 {
		return gcPercentMax
	}
	return int(min(max(heapSlackBytes*100/baseBytes, gcPercentMin), gcPercentMax))
}

// idleDetector tells when a load is over. Its fields are totals of allocated bytes.
type idleDetector struct {
	checked uint64 // at the last check
	freed   uint64 // when memory was last returned
	idle    int    // how many checks in a row found the server idle
}

// check gets the total of bytes allocated so far, and reports whether to return
// memory now.
func (d *idleDetector) check(allocated uint64) bool {
	d.idle++
	if allocated-d.checked > idleAllocatedBytes {
		d.idle = 0
	}
	d.checked = allocated
	if d.idle < idleChecks || allocated-d.freed < loadAllocatedBytes {
		return false
	}
	d.freed = allocated
	return true
}
