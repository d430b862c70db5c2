// Package datadir manages a server's data directory: its lock, its identity, and the few numbers
// that the server must never forget.
//
//	lock      held while the process runs
//	identity  the owner of the directory; written at creation, when a cluster is founded or joined, and for format 3
//	meta      the promised epoch and the other numbers of Meta, in two slots
//	format    the number of the content's format (package formats), and the program's version
//	refused   exists only if the cluster has refused the directory as an older copy; holds the reason
//	stopped   the last record of the log at the last clean shutdown
//	starts/   a mark of each start, which package disk keeps
//	log/      the write-ahead log
//	snap/     snapshots
//	restoring/   exists until a restore into the directory has finished; no server starts before that
//	set-aside-…  files of a cluster that this server founded alone and that no client has used;
//	             such files are also in log/ and snap/
//
// The identity is the last file written when a directory is created. So a directory without that file either has no
// acknowledged data, or has lost the file, in which case Open refuses it (rules found-together,
// votes-belong-to-directories). A promise to follow a leader's epoch is durable only after both slots of meta were
// written and fsynced one after the other, so one damaged slot loses nothing.
//
// Use a Dir from one goroutine only.
package datadir
