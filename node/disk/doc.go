// Package disk connects the replica to its data directory: it recovers the state from the directory, and
// carries out persist operations in order. It uses no goroutines and no clock, so the simulator can run it on
// a simulated disk.
//
// Read and Salvage let commands read a directory the way a starting server does.
//
// One goroutine, the writer, calls Execute, Idle and TrimIfAsked. Another one writes snapshots. Any goroutine
// may call Offer, Arrived, Take, AskTrim and Damage, and scrub.
//
// After an error from Execute the process must end: nothing that was not reported may be acknowledged, and a
// failed sync is never repeated (rule failed-sync-is-final).
package disk
