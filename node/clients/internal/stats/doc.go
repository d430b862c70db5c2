// Package stats counts the traffic of a server's clients, for the four-letter words, the metrics and 'zabkeeper top'.
//
// Contract. A request updates only its own Conn, which the caller guards with a lock. Conn.FlushCounters adds the figures to
// the shared counters. A few frames are also passed to the Sampler, whose lock may be taken while any other is held.
package stats
