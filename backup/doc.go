// Package backup makes the backups of a cluster, deletes old ones, and reads them back, also as of an earlier time.
//
//   - A Job adds backups once or on a schedule, and a Continuous also archives every transaction. Both take them from a
//     Source, which reads the cluster through its client ports.
//   - retention.go decides which old backups they delete.
//   - Read returns a state, and a Restore checks that it may replace a cluster's.
//   - Package copies verifies backups and data directories, and compares them.
//
// A backup is a directory with one snapshot in a server's own format, and a file with the time of that state. A
// continuous backup, or archive, also has the transactions after the snapshot. On a file system, these are in a log
// like a server's. Because the formats are the same, this package can also read a server's data directory, even while
// the server runs.
//
// A Folder holds the backups of a cluster, on this machine or in an S3-compatible store. A store cannot append to an
// object, so there each batch of transactions is a separate object; see part.
//
// All times are stored in the backup itself, because copying a backup may change the times of its files. The times come
// from the clock of the cluster's leader, and this package writes them in UTC. A backup yields the state as of a given
// time only under two conditions: a later transaction or a Proof shows that nothing is missing, and no wrong clock has
// put the transactions around that time out of order.
package backup
