package clientlog

import (
	"github.com/zabkeeper/zabkeeper/internal/diagnostics/diagnosis"
	"github.com/zabkeeper/zabkeeper/node/internal/counters"
	"github.com/zabkeeper/zabkeeper/node/internal/usage"
)

// Refusal is a reason to refuse or disconnect a client, or to log a warning about it.
type Refusal struct {
	message string          // a %s stands for Details.Subject
	metric  counters.Metric // counts all refusals of this kind; may be empty
	setting string          // what an operator can change; "" for nothing
	code    diagnosis.Code  // "" for none
}

func memoryLimitRefusal(part usage.Part, message string) *Refusal {
	return &Refusal{
		message: message,
		metric:  counters.MemoryLimitMetric(part),
		setting: usage.LimitSettingName(part),
		code:    diagnosis.MemoryFull,
	}
}

// Connecting.
var (
	TooManyConnections = &Refusal{
		message: "a client could not connect, because there are too many connections",
		metric:  counters.Rejected,
	}
	ConnectionThrottled = &Refusal{
		message: "a client could not connect, because too many connect at once",
		metric:  counters.Rejected,
		setting: "connection_throttle.tokens",
	}
	HandshakeFailed = &Refusal{
		message: "a client's TLS handshake failed",
		metric:  counters.BadHandshakes,
		setting: "[tls]",
	}
	TLSAtPlainPort = &Refusal{
		message: "a client uses TLS at a port without it; connect it without TLS, or to the port for TLS",
		metric:  counters.BadHandshakes,
		setting: "[tls]",
	}
	ClientAhead = &Refusal{
		message: "a client was refused, because it has seen a later zxid than this server",
		metric:  counters.Ahead,
	}
	Forwarded = &Refusal{
		message: "a client was passed on to another cluster, where this server's access rules do not apply",
		setting: "access_file",
	}
	NotForwarded = &Refusal{
		message: "a client with TLS was refused, because its logins and data would reach ZooKeeper unencrypted; " +
			"to allow that, repeat 'follow', 'migrate' or 'lead' with --allow-plaintext",
		metric: counters.Rejected,
	}
	LeaseEnded = &Refusal{
		message: "a client was disconnected, because the leader has not confirmed in time that its session goes on",
		metric:  counters.Unconfirmed,
	}
	ShortHistory = &Refusal{
		message: "a client that reconnected may have missed watch events, because this server does not remember that far back; " +
			"that is normal shortly after its start",
		metric:  counters.ReplaysShort,
		setting: "watch_history_bytes",
	}
)

// Logins and access.
var (
	LoginFailed = &Refusal{
		message: "a client could not log in",
		metric:  counters.AuthFailed,
	}
	AdminLoginFailed = &Refusal{message: "a client of the admin commands could not log in"}
	CopyNeedsTLS     = &Refusal{message: "a client may not copy the data without TLS, because the servers encrypt it", setting: "[tls]"}
	CopyFailed       = &Refusal{message: "could not read the files that a client copies"}
	NotAdmitted      = &Refusal{message: "a client was refused: %s"}
	LoginRevoked     = &Refusal{message: "a client was disconnected, because a reload has removed its user, or has changed its rights"}
	RulesChanged     = &Refusal{message: "a client was disconnected, so that it asks again for what the earlier access rules have refused"}
)

// Long requests and replies.
var (
	RequestTooLong = &Refusal{
		message: "a client was disconnected, because its request is too long",
		metric:  counters.TooLong,
		setting: "frame_bytes_max",
	}
	LongWrite = &Refusal{
		message: "a write is close to the limit for requests",
		setting: "frame_bytes_max",
	}
	LongReply = &Refusal{
		message: "a reply is close to the size at which Java clients hang up",
		setting: "the client's jute.maxbuffer",
	}
	OverlongReply = &Refusal{
		message: "a reply is so long that Java clients hang up, unless their jute.maxbuffer is higher than the server's",
		setting: "the client's jute.maxbuffer",
	}
	ReplyTooLong = &Refusal{
		message: "a client got an error, because the reply to %s is too long for it",
		metric:  counters.ReplyRefused,
		setting: "reply_bytes_max, or the client's own limit",
	}
	ReadTooLong = &Refusal{
		message: "a client got an error, because the result of %s is too long",
		metric:  counters.ReplyRefused,
		setting: "read_bytes_max",
	}
	MultiReadTooLong = &Refusal{
		message: "a client was disconnected, because the result of its multiRead is too long",
		metric:  counters.ReplyRefused,
		setting: "read_bytes_max",
	}
)

// Writes.
var (
	QuotaExceeded = &Refusal{
		message: "a write was refused, because it exceeds a quota",
		metric:  counters.QuotaExceeded,
		setting: "the quota of its path (zabkeeper shell: listquota)",
	}
	SoftQuotaExceeded = &Refusal{message: "a write exceeds a quota, but was accepted; only hard quotas refuse writes, and only with enforce_quota"}
	TooCostly         = &Refusal{
		message: "a write was refused, because it changes too much for one transaction; make several of it",
		metric:  counters.TooCostly,
	}
	TooManyEphemerals = &Refusal{
		message: "a client could not create an ephemeral znode, because its session has too many; use several sessions",
		metric:  counters.TooManyOwned,
	}
	VersionWraps  = &Refusal{message: "a write was refused, because it would make a version -1, which means any; delete the znode and create it again"}
	TooLongForLog = &Refusal{message: "a write was refused, because it is too long for the log"}
)

// Overload and slow clients.
var (
	WaitedTooLong = &Refusal{
		message: "a request was refused, because it had waited too long",
		metric:  counters.Throttled,
		setting: "throttle.refuse_wait",
	}
	NoSpaceForRequest = &Refusal{
		message: "a client was disconnected, because there is no room for its large request",
		metric:  counters.LargeRejected,
		setting: "throttle.large_bytes_max",
	}
	StalledSender = &Refusal{
		message: "a client was disconnected, because it paused in the middle of a long request while others waited for memory",
		metric:  counters.SlowClosed,
	}
	StalledReader = &Refusal{
		message: "a client was disconnected, because it had stopped reading its replies while others waited for memory",
		metric:  counters.SlowClosed,
	}
	MostUnread = &Refusal{
		message: "a client was disconnected, because clients read too slowly and it had the most unread output",
		metric:  counters.SlowClosed,
		setting: "the machine's memory, GOMEMLIMIT",
	}
	EventsUnread = &Refusal{
		message: "a client was disconnected, because it did not read its watch events or replies in time",
		metric:  counters.SlowClosed,
	}
)

// The limit that the disks set for the tree.
var (
	TreeFillsDisks = &Refusal{
		message: "a write was refused, because the tree is as large as the disks can carry",
		metric:  counters.DiskRefused,
		code:    diagnosis.DiskLimit,
	}
	DiskReserveUsedUp = &Refusal{
		message: "a client was disconnected, because the tree is as large as the disks can carry, and the reserve for locks is used up",
		metric:  counters.DiskRefused,
		code:    diagnosis.DiskLimit,
	}
)

// Memory limits.
var (
	TreeFull = memoryLimitRefusal(usage.Tree,
		"a write was refused, because the tree has reached the leader's memory limit; delete znodes, or raise the limit")
	ReserveUsedUp = memoryLimitRefusal(usage.Tree,
		"a client was disconnected, because the tree is full and the reserve for locks is used up; "+
			"delete znodes, or raise the limit")
	WatchesFull = memoryLimitRefusal(usage.Watches,
		"a watch was refused, because the watches have reached their memory limit")
	MostWatches = memoryLimitRefusal(usage.Watches,
		"a client was disconnected, because the watches are far beyond their memory limit and it had the most")
	RenewalTooLarge = memoryLimitRefusal(usage.Watches,
		"a client was disconnected, because the watches that it renews would be far beyond their memory limit")
	SessionsFull = memoryLimitRefusal(usage.Sessions,
		"a new session was refused, because the sessions have reached their memory limit")
	TLSBuffersFreed = memoryLimitRefusal(usage.Sessions,
		"a client was disconnected to free its TLS buffers, because the sessions have reached their memory limit")
	MemoryFreeAgain = &Refusal{message: "a client was disconnected, so that it asks again for the watches or locks that were refused"}
)
