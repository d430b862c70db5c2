// Package reuse lets callers reuse scratch slices without holding on to very large ones.
package reuse

const (
	// CapacityMax bounds the scratch space that is kept after an unusually large use.
	CapacityMax = 4096
	// BatchCapacityMax is the bound for a list with one item for each write of a batch. A single busy client fills batches with
	// thousands of writes, and growing such lists again for each batch would cost several percent of its throughput.
	BatchCapacityMax = 32768
)

// Emptied clears s for another use, or drops it if it has grown large.
func Emptied[T any](s []T) []T { return emptied(s, CapacityMax) }

// EmptiedBatch is Emptied with the bound BatchCapacityMax.
func EmptiedBatch[T any](s []T) []T { return emptied(s, BatchCapacityMax) }

func emptied[T any](s []T, capacityMax int) []T {
	if cap(s) > capacityMax {
		return nil
	}
	clear(s)
	return s[:0]
}
