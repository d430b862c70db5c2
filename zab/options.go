package zab

import (
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Timing holds the waits of the protocol, in milliseconds. They grow with the distance between the servers. All must
// be set; begin with DefaultTiming.
type Timing struct {
	Ping      clock.Millis // between a leader's pings
	Follow    clock.Millis // a follower abandons a leader that is silent for this long
	Quorum    clock.Millis // a leader steps down after this long without pongs from a quorum; below Follow
	Peer      clock.Millis // a leader no longer counts on a follower that is silent for this long
	Establish clock.Millis // a new leader must make progress within this time
	Progress  clock.Millis // after each sign of progress, a new leader has this long for the next one
	Disk      clock.Millis // a disk that completes nothing for this long is stuck
	// SyncLimit caps how far the timeouts for a silent server or a slow disk can grow. It is also how long a follower
	// may be silent without losing its link, and how long it may lag without losing its clients. InitLimit caps the
	// waits for progress before a server begins to serve.
	SyncLimit, InitLimit clock.Millis
}

// DefaultTiming suits servers at any distance.
func DefaultTiming() Timing {
	return Timing{Ping: 50, Follow: 600, Quorum: 500, Peer: 500, Establish: 2000, Progress: 5000, Disk: 2000,
		SyncLimit: 10_000, InitLimit: 20_000}
}

// Options do not change while a Core runs, except through SetTable.
type Options struct {
	Self        zxid.ServerID
	Incarnation Incarnation
	// Table is the node table: the membership that a new cluster starts with. All voters that bootstrap a cluster must
	// have the same TableHash.
	Table     []Member
	TableHash uint64
	// TableRewritten is set if the file with the table is updated when the members change. After such a change this table is
	// outdated, and no longer causes a change of the members.
	TableRewritten bool
	// TableUnedited is set if that file has the text that this server has last written. The members may have changed since, so
	// the table asks for nothing (rule own-text-is-no-edit).
	TableUnedited bool
	// EarlierTables has the servers of the node tables that this server knows, by their hashes. An edited table removes
	// only members that the previous table listed. If EarlierTables is nil, it removes every member that it lacks.
	EarlierTables map[uint64][]zxid.ServerID
	// TableIncomplete is set if the table lacks this server's own address. Such a table causes no change of the members either.
	TableIncomplete bool
	// Complete returns the full address of a member. It is needed because the node table may lack the member's port for
	// clients. Complete is nil if the table's addresses are complete. Complete and AtAddress are called within the
	// Core's methods, so they must not wait for a lock or write to a log.
	Complete func(*Member) string
	// SameAddress reports whether two addresses of members mean the same. If it is nil, they must be equal.
	SameAddress func(a, b string) bool
	// AtAddress reports whether the server with this data directory runs at a member's address. If AtAddress is nil,
	// every server is assumed to do so.
	AtAddress func(*Member, Incarnation) bool
	// Shortcut lets the caller prefer a snapshot to a long log. It is called for a server that is empty, or whose log
	// cannot be continued, and returns the oldest snapshot that is worth sending. The argument 'shared' is always 0.
	//
	// If the result is not 0, an empty server gets a snapshot even if the log has all records. The result must not be
	// later than the last delivered record. Like Complete, Shortcut must not block. If Shortcut is nil, the log is
	// always preferred to a snapshot.
	Shortcut func(to zxid.ServerID, shared zxid.Zxid) zxid.Zxid
	// MayServe reports whether a follower with this Message.Format may serve clients. If MayServe is nil, all followers
	// may. Like Complete, it must not block.
	MayServe func(format uint8) bool
	Timing   Timing
	Random   *rand.Rand
	// HistoryBytes bounds the delivered records that are kept in memory.
	HistoryBytes int
	// WindowBytes and WindowRecords bound the records in flight to one follower.
	WindowBytes   int
	WindowRecords int
	// FoundAlone is how long the only voter of a node table waits before it bootstraps (founds) a cluster. In that
	// time, other servers may tell it that the cluster already exists.
	FoundAlone clock.Millis
	// CounterLimit is the counter at which the leader renews its epoch
	// (rule counter-never-wraps).
	CounterLimit uint32
}

// Defaults for Options.
const (
	DefaultHistoryBytes  = 4 << 20
	DefaultWindowBytes   = 8 << 20
	DefaultWindowRecords = 10_000
	DefaultCounterLimit  = 0xF000_0000
)

// Recovered is what a server found on its disk.
type Recovered struct {
	Accepted   zxid.Epoch
	PromisedTo zxid.ServerID
	Base       zxid.Zxid // the log holds the records after Base
	Last       zxid.Zxid
	LastChain  uint64
	Spans      []record.Span // of the whole history, including the part up to Base
	Applied    zxid.Zxid     // the last record in the state machine; it is committed
	// AppliedChain is the chain at Applied.
	AppliedChain uint64
	Tail         []record.Record // the records after Applied
	// Committed is the newest configuration known to be committed, and CommittedAt the record that
	// carried it; nil in a directory that was never used.
	Committed   *Configuration
	CommittedAt zxid.Zxid
}

// Millis is a reading of a monotonic clock in milliseconds, or the time between two readings. Package
// election takes the same type.
type Millis = clock.Millis
