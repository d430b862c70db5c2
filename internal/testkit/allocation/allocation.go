// Package allocation measures heap allocations. Tests use it to check that no decoder allocates
// more than its input justifies.
package allocation

import "runtime"

// Bytes returns how many bytes fn allocates, including those that are freed again. It also counts
// what other goroutines allocate at the same time.
func Bytes(fn func()) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	fn()
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}
