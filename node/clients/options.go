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
	ReadBytesMax      int // the size limit for one read, if it is higher than tree.ReadBytesMax
	ClientsPerHost    int
	ClientsMax        int
	UnreadBytesMax    int64 // the total output that clients may leave unread
	OutstandingMax    int   // the number of writes in flight above which clients must wait
	RequestsPerClient int   // the server stops reading from a client with more unanswered requests

	// These are the memory limits of each Part. The leader enforces the limit of the tree, and a Service only warns
	// when the tree nears it.
	TreeBytesMax, WatchesBytesMax, SessionsBytesMax int64
	WriteBytesMax                                   int64 // the limit for all writes in flight; a value above 64 MiB counts as 64 MiB
	// IntakeBytesMax is the memory for long requests that are being received. 0 means four times the effective
	// WriteBytesMax.
	IntakeBytesMax int64
	// TotalMemoryBytes is the total memory for the tree, the watches, the sessions and the buffers of TLS. 0 means no limit.
	// TLS buffers count toward SessionsBytesMax only to the extent that they do not fit into this memory.
	TotalMemoryBytes int64

	// HistoryBytes is the memory for the recent watch events. 0 means that none are kept.
	HistoryBytes int64
	// ResultHistoryBytes is the memory for the replies to recent writes. 0 means that none are kept. The server needs
	// these replies to resume the connections that a sidecar moves here.
	ResultHistoryBytes int64
	// CheapResults saves CPU time on each write, but ResultHistoryBytes then holds only about half as many replies.
	CheapResults bool
	// ReplayEvents sends missed events even to clients that do not ask for them.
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

	// StepBytes is how many bytes of replies one client may leave unread. Beyond that, its requests wait until it
	// reads. Watch events do not count. 0 means DefaultStepBytes.
	StepBytes     int
	LocalSessions LocalSessions

	// LongBytes is the length from which a reply counts as long. It is also how many bytes of writes a connection may
	// always have in flight. 0 means 32 KiB.
	LongBytes int
	// CostlySteps is how many connections may encode a long reply at the same time. Independently of that, only one
	// connection at a time may change many watches. 0 lifts both limits.
	CostlySteps int
	// Senders is the number of parallel workers that send events and the replies to writes. 0 means one worker.
	Senders int

	Reconfig   bool
	ServerZero bool // clients know the server wire.NumberOfZero as 0
	MemberList memberlist.Policy
	Operators  auth.AdminAddresses
	Files      Files
	// PeersEncrypt says that the servers encrypt between them. A copy of the data must then be encrypted too.
	PeersEncrypt bool
	// PeersNeedKeys is that of auth.Gate.
	PeersNeedKeys bool
	// Word answers a four-letter word, given the bytes that follow it, or returns how many more bytes it needs. It may
	// block. If it is nil, four-letter words are not supported.
	Word func(c *Conn, word string, rest []byte) (reply string, more int)
	// Audit is called for every change by a client, and must not block. It may be nil.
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

// LocalSessionIDBase returns the part of local session ids that is unique to this run of this server. The argument 'boot' is the
// number of starts that the data directory has counted, and 'incarnation' distinguishes the directory from earlier
// ones.
func LocalSessionIDBase(server zxid.ServerID, incarnation [16]byte, boot uint64) uint64 {
	return localsession.IDBase(server, incarnation, boot)
}
