// Package snapshotrule says how much a server may log before it takes a snapshot. That is the amount in its settings,
// or more if the tree is so large that such frequent snapshots would cost more than they save
// (design note "Larger trees get fewer snapshots").
//
// Contract. The rule is a pure function. Only a setting can make its result exceed RecordsMax or BytesMax.
package snapshotrule

// The defaults of snapshot_count and snapshot_bytes.
const (
	DefaultRecords = 400_000
	DefaultBytes   = 64 << 20
)

// These limits keep a restart short, whatever the size of the tree. In one second, a restart replays about a million
// records or a gigabyte.
const (
	RecordsMax = 2_000_000
	BytesMax   = 2 << 30
)

const (
	// recordBytes is the fixed cost of a record or a znode, expressed in bytes. A value up to this length adds little
	// to that cost.
	recordBytes = 256
	// recordsPerNode is how many records the log may have for each znode that a snapshot would write.
	recordsPerNode = 2
	// valueBytesPerRecord allows the log one more record for this many bytes of long values in the tree.
	valueBytesPerRecord = 32
	// logPercentOfValues is how long the log may become, in percent of the bytes of long values. It is above 100, so
	// that the writes that create the values do not by themselves cause a snapshot.
	logPercentOfValues = 150
	// nodeBytes is about what a znode takes in a snapshot apart from its path and value, before compression.
	nodeBytes = 100
	// keptBytesMax bounds the total log that a server keeps because of long values, since every start checks all of it.
	keptBytesMax = 3 << 30
)

// LogAllowanceForLongValues returns how long a log may become because of long values, on a disk with this much free space. A server keeps
// one such log for each snapshot, so the space is divided by snapshotsKept. It is divided by at least three, so that
// the replay at a restart stays short.
func LogAllowanceForLongValues(freeBytes int64, snapshotsKept int) LogSize {
	bytes := min(freeBytes/4, keptBytesMax) / int64(max(snapshotsKept, 3))
	return LogSize{Records: bytes / recordBytes, Bytes: bytes}
}

// JitterMax is the highest value of State.Jitter.
const JitterMax = 1000

// LogSize is an amount of log.
type LogSize struct{ Records, Bytes int64 }

func (l LogSize) reaches(limit LogSize) bool {
	return l.Records >= limit.Records || l.Bytes >= limit.Bytes
}

// TreeSize is the size of a tree.
type TreeSize struct{ Nodes, Bytes int64 }

// SnapshotBytes estimates the size of the tree's snapshot.
func (t TreeSize) SnapshotBytes() int64 { return t.Bytes + t.Nodes*nodeBytes }

// State is what the rule depends on.
type State struct {
	Settings LogSize
	// RecordsChosen is set if an operator has set Settings.Records explicitly. That limit then counts transactions, as
	// ZooKeeper's snapCount does.
	RecordsChosen bool
	Stretch       LogSize // see LogAllowanceForLongValues; a field is 0 if long values must not raise that limit
	// Saved is the tree when the last snapshot began. The rule counts these znodes and not the current ones, because
	// otherwise a tree that gains a znode with each record would never reach its limit.
	Saved TreeSize
	// Current is the tree now. Long values count at once, because they load from the log as fast as from a snapshot.
	Current TreeSize
	Quiet   bool  // the server has time to spare
	Jitter  int64 // random for each snapshot, so that servers do not take theirs together
}

// SnapshotDue reports whether a snapshot is due after this much log. A multi counts as several records in the first argument,
// but as only one transaction in the second.
func (s *State) SnapshotDue(replay LogSize, transactions int64) bool {
	if !s.RecordsChosen {
		return replay.reaches(s.SnapshotThreshold())
	}
	chosen := *s
	chosen.Stretch.Records = 0 // the operator may have sized the disk or the restart time by the setting
	builtIn := *s
	builtIn.Settings.Records = max(s.Settings.Records, DefaultRecords)
	return transactions >= chosen.SnapshotThreshold().Records || replay.reaches(builtIn.SnapshotThreshold())
}

// SnapshotThreshold returns the amount of log at which a snapshot is due, by either measure.
func (s *State) SnapshotThreshold() LogSize {
	worth := s.minLogWorthSnapshot()
	return LogSize{
		Records: max(s.applyJitter(s.Settings.Records, 2), s.applyJitter(worth.Records, 4)), // like ZooKeeper, spread snapCount over half its value
		Bytes:   s.applyJitter(max(s.Settings.Bytes, worth.Bytes), 4),
	}
}

// minLogWorthSnapshot returns how long the log must be before a snapshot of the tree is worth its cost.
func (s *State) minLogWorthSnapshot() LogSize {
	records := recordsPerNode * s.Saved.Nodes
	bytes := records*recordBytes + s.Saved.Bytes/2
	if s.Quiet {
		records = min(records, s.Settings.Records+s.Saved.Nodes/4) // design note "Quiet servers take snapshots early"
	}

	values := s.Current.Bytes - s.Current.Nodes*recordBytes
	records = max(records, min(values/valueBytesPerRecord, s.Stretch.Records))
	bytes = max(bytes, min(values*logPercentOfValues/100, s.Stretch.Bytes))
	return LogSize{Records: min(records, RecordsMax), Bytes: min(bytes, BytesMax)}
}

// applyJitter lowers a limit by up to limit/parts, according to Jitter.
func (s *State) applyJitter(limit, parts int64) int64 {
	early := float64(JitterMax-s.Jitter) / JitterMax
	return limit - int64(early*float64(limit/parts))
}
