// Package parallel runs the iterations of a loop in a bounded number of goroutines. Its functions start the iterations in order,
// and return when none is running any more.
package parallel

import (
	"sync"
	"sync/atomic"
)

// For calls do(i) for each i from 0 to n-1. At most 'limit' calls run at a time, and that limit must be positive.
func For(n, limit int, do func(i int)) {
	var next atomic.Int64
	var workers sync.WaitGroup
	for range min(n, limit) {
		workers.Go(func() {
			for i := int(next.Add(1)) - 1; i < n; i = int(next.Add(1)) - 1 {
				do(i)
			}
		})
	}
	workers.Wait()
}

// UntilError is like For, but once an iteration has failed, it skips the later iterations that have not started yet. It
// returns the error of the failed iteration with the lowest index, so the result does not depend on which call ends
// first.
func UntilError(n, limit int, do func(i int) error) error {
	var mu sync.Mutex
	var first error
	failedAt := n
	For(n, limit, func(i int) {
		mu.Lock()
		skip := i > failedAt
		mu.Unlock()
		if skip {
			return
		}
		err := do(i)
		mu.Lock()
		defer mu.Unlock()
		if err != nil && i < failedAt {
			first = err
			failedAt = i
		}
	})
	return first
}
