// Package stats counts the traffic of a server's clients, for the four-letter words, the metrics and 'zabkeeper top'.
//
// Contract. A request touches only its own Conn, which the caller guards with a lock. Figures reach shared counters in Report, and a
// few frames reach the Sampler, whose lock may be taken while any other is held.
package stats
