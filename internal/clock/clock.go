// Package clock defines the unit of time for packages that never read a clock, and get the time from their caller.
package clock

// Millis is a reading of a monotonic clock in milliseconds, or the time between two readings.
type Millis int64

// NextBeat returns the first multiple of the period that is later than the time 'now'. Periodic tasks that use it wake
// up together, no matter when each of them started.
func NextBeat(now, period Millis) Millis { return now - now%period + period }

// PauseMax is the time between two ticks above which a server counts as having been paused (T_gap).
const PauseMax Millis = 250
