package wire

// The reads of ClickHouse Keeper that ZooKeeper does not have. ClickHouse uses them after it has read PathKeeperFlags.
const (
	OpFilteredList OpCode = 500 // getChildren2 with a filter
	OpListWithData OpCode = 506 // the same, and the Stat and the data of each child
)

// The writes of ClickHouse Keeper that ZooKeeper does not have. They need data format 3, and work alone or in a multi.
const (
	OpKeeperCheckNotExists OpCode = 501 // unlike OpCheckNotExists, it has a version
	OpCreateIfNotExists    OpCode = 502
	OpRemoveRecursive      OpCode = 503
	OpCheckStat            OpCode = 504
	OpTryRemove            OpCode = 505
)

// IsKeeperWrite reports whether the operation is a write that only ClickHouse Keeper has.
func (o OpCode) IsKeeperWrite() bool { return o >= OpKeeperCheckNotExists && o <= OpTryRemove }

const (
	keeperOpFirst = OpFilteredList
	keeperOpLast  = OpListWithData
)

// ClickHouse reads these znodes to find out what a server can do beyond ZooKeeper. Only getData sees them.
const (
	PathKeeperFlags   = "/keeper/feature_flags"
	PathKeeperVersion = "/keeper/api_version" // for versions of ClickHouse that do not know the flags
)

// KeeperVersion is the data of PathKeeperVersion: filtered lists and multiRead.
const KeeperVersion = "2"

// The positions of ClickHouse Keeper's features in KeeperFlags. This server lacks multiWatches (5). It supports
// removeRecursive (4), but does not announce it, because some versions of ClickHouse would then delete a queue of any
// size in one multi, and fail beyond DeleteLimitMax.
const (
	keeperFilteredList      = 0
	keeperMultiRead         = 1
	keeperCheckNotExists    = 2
	keeperCreateIfNotExists = 3
	keeperCheckStat         = 6
	keeperPersistentWatches = 7
	keeperCreateWithStat    = 8
	keeperTryRemove         = 9
	keeperListWithData      = 10
)

// KeeperFlags returns the data of PathKeeperFlags: one bit for each feature, beginning with the highest bit of the first byte.
func KeeperFlags() []byte {
	flags := make([]byte, keeperListWithData/8+1)
	return withFeatures(flags, keeperFilteredList, keeperMultiRead, keeperPersistentWatches, keeperCreateWithStat, keeperListWithData)
}

// KeeperFlagsWithWrites is KeeperFlags for a cluster with data format 3.
func KeeperFlagsWithWrites() []byte {
	return withFeatures(KeeperFlags(), keeperCheckNotExists, keeperCreateIfNotExists, keeperCheckStat, keeperTryRemove)
}

func withFeatures(flags []byte, features ...int) []byte {
	for _, f := range features {
		flags[f/8] |= 0x80 >> (f % 8)
	}
	return flags
}

// ListFilter selects children by their kind.
type ListFilter uint8

// The filters.
const (
	ListAll ListFilter = iota
	ListPersistent
	ListEphemeral
)

// FilteredListRequest is the record of OpFilteredList and, with DecodeWithData, of OpListWithData.
type FilteredListRequest struct {
	PathWatchRequest
	Filter     ListFilter
	Stat, Data bool // whether the reply includes the Stat and the data of each child
}

// Decode reads the record of OpFilteredList.
func (l *FilteredListRequest) Decode(r *Reader) {
	l.PathWatchRequest.Decode(r)
	l.Filter, l.Stat, l.Data = ListFilter(r.Byte()), false, false
}

// DecodeWithData reads the record of OpListWithData.
func (l *FilteredListRequest) DecodeWithData(r *Reader) {
	l.Decode(r)
	l.Stat, l.Data = r.Bool(), r.Bool()
}
