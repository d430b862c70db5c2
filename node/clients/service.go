package clients

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"github.com/zabkeeper/zabkeeper/internal/memberlist"
	"github.com/zabkeeper/zabkeeper/internal/policy"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/budget"
	"github.com/zabkeeper/zabkeeper/node/internal/output"
	"github.com/zabkeeper/zabkeeper/node/internal/replycache"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/internal/window"
	"github.com/zabkeeper/zabkeeper/node/latency"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Loop is the connections' view of the event loop. No method waits.
type Loop interface {
	// Submit copies framed transactions of one connection and queues them in the order of the calls. The
	// caller then calls Wake.
	Submit(framed []byte)
	// ReadIndex joins the next round of read indexes and returns its number. The caller then calls Wake.
	ReadIndex() uint64
	// Wake makes the loop step. If now is set, the caller holds no lock, and the loop may run on its
	// goroutine.
	Wake(now bool)
}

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
	WriteBytesMax                                   int64 // of all writes in flight, if that is less than writeBytesMax
	// IntakeBytesMax is the memory for long requests that are being received; 0 for four times the writes in flight.
	IntakeBytesMax int64
	// RoomBytes is the memory that the three parts share with the buffers of TLS; 0 for no limit. Only the buffers that do not fit
	// into it count toward SessionsBytesMax.
	RoomBytes int64

	// HistoryBytes is the memory for the recent watch events; 0 for no history.
	HistoryBytes int64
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

	StepBytes     int // output that a client must read before it gets more replies; 0 for DefaultStepBytes
	LocalSessions LocalSessions

	// LongBytes is the length from which a reply is long, and the narrowest window for a connection's writes; 0 for 32 KiB.
	LongBytes int
	// CostlySteps is how many connections may work on long replies at the same time; 0 for no limit, also for many watches.
	CostlySteps int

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

// Counters count events of connections, under the names of ZooKeeper's metrics.
type Counters struct {
	Rejected      atomic.Uint64 // refused connections
	AuthFailed    atomic.Uint64
	ReplyRefused  atomic.Uint64 // replies that were too long for the client
	SlowClosed    atomic.Uint64 // connections closed because the client did not read
	Unconfirmed   atomic.Uint64 // connections closed because their lease ended
	HoldClosed    atomic.Uint64 // connections that were kept without a leader, and then closed
	ThrottleWaits atomic.Uint64 // request_throttle_wait_count
	Throttled     atomic.Uint64 // throttled_ops
	LargeRejected atomic.Uint64 // large_requests_rejected
	TooLong       atomic.Uint64 // requests of more than FrameBytesMax, which end the connection
	Ahead         atomic.Uint64 // connections of clients that have seen a later zxid than this server
	QuotaExceeded atomic.Uint64 // writes that a quota has refused
	TooCostly     atomic.Uint64 // writes that change too much for one transaction
	TooManyOwned  atomic.Uint64 // ephemeral znodes that were refused, because their sessions have too many
	AccessRefused atomic.Uint64 // requests and events that the access rules have refused
	AccessTrials  atomic.Uint64 // those that rules on trial would have refused
	GrowthRefused [parts]atomic.Uint64
	Namespaces    Namespaces
	largeBytes    atomic.Int64  // current bytes of large requests
	Opened        atomic.Uint64 // connections
	Ended         atomic.Uint64 // connections
	Renewed       atomic.Uint64 // sessions that continued on a new connection
	Silent        atomic.Uint64 // connections without a connect request in time
	BadHandshakes atomic.Uint64 // failed TLS handshakes
	Handshaking   atomic.Int64  // connections that have begun a handshake of TLS and not completed it
	WatchBytes    atomic.Uint64 // bytes of the watch events that were sent
	Replays       atomic.Uint64 // renewals of watches that got missed events, if there were any
	ReplaysShort  atomic.Uint64 // renewals for which the history did not reach back far enough
	Reads, Writes latency.Meter
	Watchers      [5]latency.Numbers                        // how many clients each event was for, by its type
	Ensemble      struct{ Right, Wrong, Any atomic.Uint64 } // requests with the name of an ensemble
}

// Service serves the clients of one server.
type Service struct {
	opt             Options
	loop            Loop
	state           *state.Shared
	serving         *serving.Machine
	host            worker.Host
	Counters        Counters
	closedTraffic   closedTraffic
	admission       admission
	thresholds      thresholds
	replies         *replycache.Cache
	queued          atomic.Int64 // size of long queues; see Conn.countQueue
	tlsBytes        atomic.Int64 // what encryption adds to the memory of connections
	bucket          tokenBucket
	locals          localSessions
	sessionRequests sessionRequests
	senders         senders
	shedder         shedder
	unread          *output.Memory
	directory       directory
	activity        activity
	slowdowns       slowdowns
	loopToken       loopToken
	reachedRound    atomic.Uint64 // the last completed round of read indexes

	frames                *budget.Budget // memory for long requests that are being received
	unauthenticatedFrames *budget.Budget // the same, for clients without a session or a required login
	renewals              *budget.Budget // turns for renewing many watches
	drops                 *budget.Budget // for dropping them, which frees the memory that renewals need, and so must not wait behind these

	// refuseUntil is the time until which Open refuses every connection, because the machine has run out of file descriptors or
	// memory; see Relieve.
	refuseUntil atomic.Int64

	// leaderUntil is the time until which a closed server lets new clients wait for a leader, instead of turning them away.
	leaderUntil atomic.Int64

	// releasedAt is when the last hold ended. The time that a request has spent in a hold does not count as overload.
	releasedAt atomic.Int64

	highestReconnectLimits highestReconnectLimits

	notices notices
	policy  *policy.Policy // that the last sweep has seen

	indexLock     sync.Mutex
	awaitingIndex []*Conn // connections with waiting syncs

	// Only the event loop uses these:
	reports  reports
	expiries expiryLog
	warnedAt [parts]time.Duration // when each part was last logged as near its limit; 0 if it is not

	// spent is the work that replies and events have cost the event loop since the last call of Spent, in the tree's units. The
	// replica adds it to the cost of applying, to decide when a step has taken long enough.
	spent int

	droppedEvents map[uint32]*output.Shared // see countDroppedEvents

	batchAt time.Duration // see batchTime; 0 until the batch has a reply

	// The event loop collects these while it applies a batch of records, so that it takes their locks only once, in Flush:
	dirty        []*Conn           // connections with new output
	writes       latency.Histogram // how long the answered writes took
	writtenBytes tally             // bytes that the clients of all servers have written
	event        *tree.Event       // the latest event
	notified     int               // how many clients got that event
	batch        *sharedBatch      // the latest batch of events

	logLock      sync.Mutex
	toLog        []func()
	loggedAt     map[string]time.Duration // when each kind of refusal was last logged
	longMessages []LongMessage            // the oldest first
	missingZxid  missingZxid              // the oldest one that this server has not caught up with
}

// New returns a service without connections.
func New(o Options, loop Loop, shared *state.Shared, host worker.Host) *Service {
	if o.StepBytes == 0 {
		o.StepBytes = DefaultStepBytes
	}
	if o.LongBytes == 0 {
		o.LongBytes = defaultLongBytes
	}
	s := &Service{
		opt:       o,
		loop:      loop,
		state:     shared,
		serving:   shared.Serving(),
		host:      host,
		policy:    o.Auth.Policy(),
		loggedAt:  map[string]time.Duration{},
		admission: admission{writesMax: o.OutstandingMax, bytesMax: writeBytesMax, throttle: o.Throttle.Requests},
	}
	s.writtenBytes = tally{namespaces: &s.Counters.Namespaces, selectSum: bytesWritten}
	if o.WriteBytesMax > 0 {
		s.admission.bytesMax = int(min(o.WriteBytesMax, writeBytesMax))
	}
	frameBudgetBytes := 4 * s.admission.bytesMax
	if o.IntakeBytesMax > 0 {
		frameBudgetBytes = int(min(o.IntakeBytesMax, 4*writeBytesMax))
	}
	s.frames = budget.New(budget.Limits{MainBytes: int64(frameBudgetBytes), ReserveBytes: int64(frameBudgetBytes / 3)})
	s.unauthenticatedFrames = budget.New(budget.Limits{MainBytes: unauthenticatedBytesMax})
	s.renewals = budget.New(budget.Limits{Claims: s.watchTurns})
	s.drops = budget.New(budget.Limits{Claims: s.watchTurns})
	s.unread = output.NewMemory(o.UnreadBytesMax, s.replyTurns, s.shedder.request)
	s.replies = replycache.New(o.UnreadBytesMax)
	s.droppedEvents = map[uint32]*output.Shared{}
	s.thresholds = scaleThresholds(o.LongBytes)
	s.directory.init(host, s.serving)
	s.activity.rotatePeriod(host.Now())
	s.locals.init(o.IDs, s.serving)
	s.bucket.init(o.ConnectionThrottle, host.Now())
	s.expectLeader()
	s.senders = startSenders(host)
	s.shedder.s = s
	s.shedder.wake = host.Start("sender", &s.shedder)
	return s
}

// Open returns a new connection, or nil if a limit is reached. The caller steps it until it is done.
func (s *Service) Open(socket Socket, from auth.Connection, remote string) *Conn {
	c := &Conn{
		s:             s,
		socket:        socket,
		from:          from,
		remote:        remote,
		openedMs:      s.host.WallMs(),
		queue:         queue{answerBytes: answerBytesGuess},
		frameBytesMax: s.opt.FrameBytesMax,
		unreported:    unreportedReads{bytes: tally{namespaces: &s.Counters.Namespaces, selectSum: bytesRead}},
		window:        window.New(s.state.Baseline(), s.thresholds.narrowestWindow),
		stepTurns:     budget.NewTurns(socket.Wake),
	}
	c.queueTurns = budget.NewTurns(func() { s.senders.turns.Add(c) })
	c.out.Init(s.unread)
	if err := c.addIdentities([]tree.Identity{{Scheme: "ip", ID: from.Address}}); err != nil {
		return nil
	}
	c.reader.Settings = s.opt.Settings
	c.reader.ReadBytesMax = s.opt.ReadBytesMax
	c.deadline.Store(int64(s.host.Now() + s.opt.HandshakeTimeout))
	if int64(s.host.Now()) < s.refuseUntil.Load() {
		s.Counters.Rejected.Add(1)
		return nil
	}
	added, limit, setting := s.directory.add(c, s.opt.ClientsPerHost, s.opt.ClientsMax)
	if !added {
		s.Counters.Rejected.Add(1)
		if setting != "" {
			s.refused("a client could not connect, because there are too many connections", refusal{client: remote,
				limit: int64(limit), setting: setting, metric: "connection_rejected"})
		}
		return nil
	}
	s.Counters.Opened.Add(1)
	return c
}

// logClient logs an event of a client if debug logging is on.
func (s *Service) logClient(c *Conn, what string) {
	if entry := s.opt.Log.Debug(); entry.Enabled() {
		entry.Str("client", c.remote).Str("session", fmt.Sprintf("0x%x", c.session.Load())).Msg(what)
	}
}

// removeConnection removes a connection that has ended, except for its watches.
func (s *Service) removeConnection(c *Conn) {
	s.Counters.Ended.Add(1)
	c.countTLS(0)
	if c.session.Load() != 0 {
		s.logClient(c, "client disconnected")
	}
	s.closedTraffic.Lock()
	s.directory.remove(c)
	s.closedTraffic.take(c)
	s.closedTraffic.Unlock()
	c.mu.Lock()
	c.reportReads()
	c.mu.Unlock()
}
