package clients

import (
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/protocol/memberlist"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/clients/internal/localsession"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Limits are the limits for clients. Unless noted, 0 means no limit.
type Limits struct {
	MinSessionMs      int32
	MaxSessionMs      int32
	HandshakeTimeout  time.Duration
	FrameBytesMax     int
	ReplyBytesMax     int // for clients that have set no limit of their own
	ReadBytesMax      int // raises tree.ReadBytesMax
	ClientsPerHost    int
	ClientsMax        int
	UnreadBytesMax    int64 // output of all clients that they have not read
	OutstandingMax    int   // writes in flight above which clients must wait
	RequestsPerClient int   // unanswered requests above which a connection is not read from

	// The memory of each Part. The leader enforces the limit of the tree; a Service only warns.
	TreeBytesMax, WatchesBytesMax, SessionsBytesMax int64
	WriteBytesMax                                   int64 // of all writes in flight, if that is less than 64 MiB
	// IntakeBytesMax is the memory for long requests that are being received; 0 for four times the writes in flight.
	IntakeBytesMax int64
	// RoomBytes is the memory that the three parts share with the buffers of TLS; 0 for no limit. Only the buffers that do not fit
	// into it count toward SessionsBytesMax.
	RoomBytes int64

	// HistoryBytes is the memory for the recent watch events; 0 for no history.
	HistoryBytes int64
	// ResultHistoryBytes is the memory for the replies to recent writes, with which a balancer can carry connections; 0 for none.
	ResultHistoryBytes int64
	// CheapResults saves processor time for each write, at the price that this memory holds about half as many replies.
	CheapResults bool
	// ReplayEvents sends missed events to clients that do not ask for them.
	ReplayEvents bool

	Throttle           Throttle
	ConnectionThrottle ConnectionThrottle
}

// Options are the settings of a Service.
type Options struct {
	Limits
	Server   zxid.ServerID
	IDs      uint64 // the part of local session ids that is unique to this process
	Settings tree.Settings
	Auth     *auth.Providers

	// StepBytes is how many bytes of replies may wait for one client, over any number of steps. From there on, its requests wait until
	// it reads. Events do not count. 0 for DefaultStepBytes.
	StepBytes     int
	LocalSessions LocalSessions

	// LongBytes is the length from which a reply is long, and the narrowest window for a connection's writes; 0 for 32 KiB.
	LongBytes int
	// CostlySteps is the number of turns for long replies: how many connections may encode one at the same time. Changes of many
	// watches have a single turn of their own. 0 lifts both limits.
	CostlySteps int
	// Senders is how many connections can be sent events and replies to writes at the same time; 0 for one.
	Senders int

	Reconfig   bool
	ServerZero bool // clients know the server wire.NumberOfZero as 0
	MemberList memberlist.Policy
	Operators  auth.Operators
	// Word answers a four-letter word and the bytes after it, or returns how many more bytes it needs. It may
	// wait. If it is nil, four-letter words are not supported.
	Word func(c *Conn, word string, rest []byte) (answer string, more int)
	// Audit is called for every change by a client and must not wait; nil for none.
	Audit func(*Audited)
	Log   zerolog.Logger
}

// LocalSessions are sessions known only to the server that the client is connected to. They cost no
// transaction.
type LocalSessions struct {
	Enabled bool
	// Upgrade turns the session of a client that creates an ephemeral node into a global one. Without it, the
	// create fails.
	Upgrade bool
}

// LocalIDs returns the part of local session ids that is unique to this run of this server. The data
// directory counts its runs, and a new directory has a new incarnation.
func LocalIDs(server zxid.ServerID, incarnation [16]byte, boot uint64) uint64 {
	return localsession.IDs(server, incarnation, boot)
}
