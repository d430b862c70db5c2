// Package disk connects the replica to its data directory: it recovers the state from the directory, and
// carries out persist operations in order. It uses no goroutines and no clock, so the simulator can run it on
// a simulated disk.
//
// Read and Salvage let commands read a directory the way a starting server does.
//
// One goroutine, the writer, calls Persist, SealLog, PurgeIfRequested and BeginPurgeOfOldest. Another one writes snapshots. Any
// goroutine may call StageReceivedSnapshot, StagedSnapshot, TakeStagedSnapshot, RequestPurge, Damage and MeasureFreeSpace, and run a Scrub.
//
// Only these functions remove, cut or replace a log or a snapshot, and each says why nothing is lost (rule destroy-nothing-unread):
//
//	disk      quarantineOrDropSkippedFiles, repairLog, emptyLog, removeDamagedSnapshotsBefore, purgeOldSnapshots, removeUninstalledSnapshots, oldestPurge.Finish
//	wal       Repair, adoptSpareSegments, DropSegmentsThroughDamage, TruncateAfter, ResetTo, TrimThrough, RecreateActiveSegment,
//	          RemoveSpareSegment, and their steps installSegment and removeOrRecycle
//	snapshot  Retain, RemoveTemporary, install, and a Writer or Receiver that gives up its temporary file
//	datadir   removeLeftovers, Discard
//
// These reasons hold only if all files belong to the same history, and not to two copies of the directory that have run
// separately. So a starting server first calls checkSnapshotMatchesLog, and a running server first calls checkLogNotReplaced.
//
// After an error from Persist the process must end: the server may acknowledge only the operations that Persist has
// reported as durable, and a failed fsync is never repeated (rule failed-sync-is-final).
package disk
