// Package standin decides how servers that have replaced ZooKeepers bootstrap a cluster of their own, without losing a
// write that ZooKeeper has acknowledged. Exported names call the bootstrap "founding".
//
// A stand-in is such a server before the bootstrap. It has ZooKeeper's files, and keeps the promises that ZooKeeper
// made in them: it follows no leader of an epoch below acceptedEpoch. Stand-ins tell each other their Status, and act
// on the statuses of the others. When a majority of the ensemble's voters are stand-ins, the one with the newest
// history leads the others through four steps. Each step needs a majority, and is on disk before a server reports it:
//
//	Promised   it no longer follows any other leader of this epoch or an earlier one
//	Accepted   it has the leader's history, and then the leader's epoch
//	Founded    it has the bootstrap record, and ZooKeeper's files are closed
//	Committed  a majority has the record: the cluster exists, and each server leaves this package
//
// As long as ZooKeepers are needed, a stand-in votes with them (HearVote, Vote), follows the ZooKeeper that leads
// (Target, Receive, Packets), and writes that leader's proposals to ZooKeeper's own log. If its history is newer than
// that of every ZooKeeper, it first leads temporarily to pass the history on, or "lend" it (ReceiveFrom, Sends).
//
// A crash between two steps is harmless. If the next leader finds a bootstrap record in the newest history, it repeats
// the bootstrap. Otherwise it undoes the bootstrap, which opens ZooKeeper's files again. Until the bootstrap, ZooKeeper
// can be put back on any server.
//
// The package is pure. Its caller passes in what other servers say (Hear, Lost), the time (Tick) and finished disk work
// (Done), and then sends Status to the others and carries out Work.
package standin
