// Package flowcontrol is the flow control of a client's connection: why the server does not read from it, what ends that pause, and
// whether the client counts as alive in the meantime.
//
// Contract.
//
//   - A connection is paused for at most one Reason. The table in reasons.go says everything else
//     about a pause, and a new limit is a new row of it
//     (design note "Small work passes large work").
//   - Methods that return a value change nothing, unless their comment says so.
//   - The package is pure. Times are nanoseconds on the server's monotonic clock, and the caller does the locking.
package flowcontrol
