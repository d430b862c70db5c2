// Package reuse keeps the memory of scratch space.
package reuse

// CapacityMax bounds the scratch space that is kept after an unusually large use.
const CapacityMax = 4096

// Emptied clears s for another use, or drops it if it has grown large.
func Emptied[T any](s []T) []T {
	if cap(s) > CapacityMax {
		return nil
	}
	clear(s)
	return s[:0]
}
