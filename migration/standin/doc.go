// Package standin decides how servers that have replaced ZooKeepers found (bootstrap) a cluster of their own, without losing a
// write that ZooKeeper has acknowledged.
//
// A stand-in has ZooKeeper's files and keeps the promises that ZooKeeper made in them: it follows no leader of an epoch below
// acceptedEpoch. Stand-ins tell each other their Status, and act on what the others tell. When a majority of the ensemble's
// voters are stand-ins, the one with the newest history leads the others through four steps; each needs a majority, and is on
// disk before a server reports it:
//
//	Promised   it follows no leader of this epoch or an earlier one any more
//	Accepted   it has the leader's history, and then the leader's epoch
//	Founded    it has the founding record, and ZooKeeper's files are closed
//	Committed  a majority has the record: the cluster exists, and each server leaves this package
//
// As long as ZooKeepers are needed, a stand-in votes with them (HearVote, Vote), follows the one that leads (Target, Receive,
// Packets), and writes what that one proposes to ZooKeeper's own log. If no ZooKeeper has all that it has, it first lends them its
// history (ReceiveFrom, Sends).
//
// A crash between two steps is harmless. The next leader repeats a founding record if it finds one in the newest history, and
// otherwise undoes it, which opens ZooKeeper's files again. Until then, ZooKeeper can be put back on any server.
//
// The package is pure. Its caller passes in what other servers say (Hear, Lost), the time (Tick) and finished disk work
// (Done), and then sends Status to the others and carries out Work.
package standin
