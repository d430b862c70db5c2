// Package clock defines the unit in which packages without a clock are told the time.
package clock

// Millis is a reading of a monotonic clock in milliseconds, or the time between two readings.
type Millis int64

// NextBeat returns the first multiple of period after now. Periodic work that is due at such times shares its wake-ups,
// whenever each kind of it began.
func NextBeat(now, period Millis) Millis { return now - now%period + period }

// PauseMax is the time between two ticks above which a server counts as having been paused (T_gap).
const PauseMax Millis = 250
