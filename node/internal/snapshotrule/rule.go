// Package snapshotrule says how much a server may log before it takes a snapshot: what its settings
// say, or more if that would not pay for a snapshot of its tree
// (design note "Larger trees get fewer snapshots").
//
// Contract. The rule is a pure function. Only a setting can make its result exceed RecordsMax or BytesMax.
package snapshotrule

// The defaults of snapshot_count and snapshot_bytes.
const (
	DefaultRecords = 400_000
	DefaultBytes   = 64 << 20
)

// A restart replays about a million records in a second, or a gigabyte, and must not take long whatever the size of the tree.
const (
	RecordsMax = 2_000_000
	BytesMax   = 2 << 30
)

const (
	// recordBytes is what a record or a znode costs apart from its bytes. Up to this length, a value hardly adds to that.
	recordBytes = 256
	// recordsPerNode is how many records pay for one znode in a snapshot.
	recordsPerNode = 2
	// valueBytesPerRecord is how many bytes of longer values one record pays for.
	valueBytesPerRecord = 32
	// logPercentOfValues is how long a log pays for them, too. It leaves room for more than the writes that have created them.
	logPercentOfValues = 150
	// nodeBytes is about what a znode takes in a snapshot apart from its path and value, before compression.
	nodeBytes = 100
	// keptBytesMax bounds all the log that a server keeps because of long values, since a start checks it.
	keptBytesMax = 3 << 30
)

// Stretch returns how long a log may become because of long values, on a disk with this much free space. A server keeps one such log
// for each snapshot, but even with fewer than three, the replay must stay short.
func Stretch(freeBytes int64, snapshotsKept int) Log {
	bytes := min(freeBytes/4, keptBytesMax) / int64(max(snapshotsKept, 3))
	return Log{Records: bytes / recordBytes, Bytes: bytes}
}

// JitterMax is the highest value of State.Jitter.
const JitterMax = 1000

// Log is an amount of log.
type Log struct{ Records, Bytes int64 }

func (l Log) reaches(limit Log) bool { return l.Records >= limit.Records || l.Bytes >= limit.Bytes }

// Tree is the size of a tree.
type Tree struct{ Nodes, Bytes int64 }

// SnapshotBytes estimates the size of the tree's snapshot.
func (t Tree) SnapshotBytes() int64 { return t.Bytes + t.Nodes*nodeBytes }

// State is what the rule depends on.
type State struct {
	Settings Log
	// RecordsChosen says that an operator has written Settings.Records. It then counts transactions, as ZooKeeper's snapCount does.
	RecordsChosen bool
	Stretch       Log // see the function of that name; 0 where long values must not count
	// Saved is the tree when the last snapshot began. Znodes count only once they are saved, because a tree that gains one with each
	// record would never reach its limit.
	Saved Tree
	// Current is the tree now. Long values count at once, because they load from the log as fast as from a snapshot.
	Current Tree
	Quiet   bool  // the server has time to spare
	Jitter  int64 // random for each snapshot, so that servers do not take theirs together
}

// Due reports whether a snapshot is due after this log. A multi counts as many records in replay, and as one of the transactions.
func (s *State) Due(replay Log, transactions int64) bool {
	if !s.RecordsChosen {
		return replay.reaches(s.Limit())
	}
	chosen := *s
	chosen.Stretch.Records = 0 // a disk or a restart was sized by the setting
	builtIn := *s
	builtIn.Settings.Records = max(s.Settings.Records, DefaultRecords)
	return transactions >= chosen.Limit().Records || replay.reaches(builtIn.Limit())
}

// Limit returns the amount of log at which a snapshot is due, by either measure.
func (s *State) Limit() Log {
	worth := s.worth()
	return Log{
		Records: max(s.spread(s.Settings.Records, 2), s.spread(worth.Records, 4)), // ZooKeeper spreads its snapCount over a half
		Bytes:   s.spread(max(s.Settings.Bytes, worth.Bytes), 4),
	}
}

// worth returns the amount of log that pays for a snapshot of the tree.
func (s *State) worth() Log {
	records := recordsPerNode * s.Saved.Nodes
	bytes := records*recordBytes + s.Saved.Bytes/2
	if s.Quiet {
		records = min(records, s.Settings.Records+s.Saved.Nodes/4) // design note "Quiet servers take snapshots early"
	}

	values := s.Current.Bytes - s.Current.Nodes*recordBytes
	records = max(records, min(values/valueBytesPerRecord, s.Stretch.Records))
	bytes = max(bytes, min(values*logPercentOfValues/100, s.Stretch.Bytes))
	return Log{Records: min(records, RecordsMax), Bytes: min(bytes, BytesMax)}
}

// spread lowers a limit by up to one of this many parts.
func (s *State) spread(limit, parts int64) int64 {
	early := float64(JitterMax-s.Jitter) / JitterMax
	return limit - int64(early*float64(limit/parts))
}
