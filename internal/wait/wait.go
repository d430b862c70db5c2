// Package wait pauses a goroutine in a way that its owner can interrupt.
package wait

import "time"

// For returns true after d, or false as soon as the channel is closed.
func For(d time.Duration, done <-chan struct{}) bool {
	select {
	case <-time.After(d):
		return true
	case <-done:
		return false
	}
}
