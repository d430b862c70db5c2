package clients

import (
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/auth"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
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
	ClientsPerHost    int
	ClientsMax        int
	UnreadBytesMax    int64 // output of all clients that they have not read
	OutstandingMax    int   // writes in flight above which clients must wait
	RequestsPerClient int   // unanswered requests above which a connection is not read from

	// The memory of each Part. The leader enforces the limit of the tree; a Service only warns.
	TreeBytesMax, WatchesBytesMax, SessionsBytesMax int64
	WriteBytesMax                                   int64 // of all writes in flight, if that is less than writeBytesMax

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

	Reconfig   bool
	ServerZero bool // clients know the server wire.NumberOfZero as 0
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
	QuotaExceeded atomic.Uint64 // writes
	TooCostly     atomic.Uint64 // writes that change too much for one transaction
	TooManyOwned  atomic.Uint64 // ephemeral znodes that their sessions may not have as well
	GrowthRefused [parts]atomic.Uint64
	Namespaces    Namespaces
	largeBytes    atomic.Int64  // current bytes of large requests
	Opened        atomic.Uint64 // connections
	Ended         atomic.Uint64 // connections
	Renewed       atomic.Uint64 // sessions that continued on a new connection
	Silent        atomic.Uint64 // connections without a connect request in time
	BadHandshakes atomic.Uint64 // of TLS
	Handshaking   atomic.Int64  // connections that have begun a handshake of TLS and not completed it
	WatchBytes    atomic.Uint64 // of events
	Reads, Writes latency.Meter
	Watchers      [5]latency.Numbers                        // how many clients each event was for, by its type
	Ensemble      struct{ Right, Wrong, Any atomic.Uint64 } // requests with the name of an ensemble
}

// Service serves the clients of one server.
type Service struct {
	opt       Options
	loop      Loop
	state     *state.Shared
	serving   *serving.Machine
	host      worker.Host
	Counters  Counters
	packets   packets
	admission admission
	intake    intake
	queued    atomic.Int64 // size of long queues; see Conn.countQueue
	tlsBytes  atomic.Int64 // what encryption adds to the memory of connections
	bucket    tokenBucket
	locals    localSessions
	newcomers newcomers
	sender    sender
	unread    atomic.Int64 // size of large output buffers; see Conn.countOutput
	directory directory
	activity  activity
	slowdowns slowdowns
	voucher   voucher
	reached   atomic.Uint64 // the last completed round of read indexes

	refuseUntil atomic.Int64 // new connections are refused until then
	leaderUntil atomic.Int64 // a new leader is expected until then
	releasedAt  atomic.Int64 // when the last hold ended

	watchRefused atomic.Bool // a connection may wait for recallRefusedWatchers

	indexLock sync.Mutex
	indexed   []*Conn // connections with waiting syncs

	// Used only by the event loop:
	reports  reports
	expiries expiryLog
	dirty    []*Conn              // connections with new output since the last Flush
	spent    int                  // cost of replies from queues since the last Spent
	writes   latency.Histogram    // since the last Flush
	event    *tree.Event          // the last event since then
	told     int                  // how many clients got it
	written  tally                // bytes that all servers' clients have written since then
	batch    *sharedBatch         // the last one since then
	warned   [parts]time.Duration // when each part was last logged as near its limit; 0 if it is not

	logLock sync.Mutex
	toLog   []func()
	said    map[string]time.Duration // when each kind of refusal was last logged
}

// logLater calls write during the next sweep, which holds no lock.
func (s *Service) logLater(write func()) {
	s.logLock.Lock()
	defer s.logLock.Unlock()
	if len(s.toLog) < logLaterMax {
		s.toLog = append(s.toLog, write)
	}
}

// logLaterMax limits the log entries that clients can cause between two sweeps.
const logLaterMax = 100

// New returns a service without connections.
func New(o Options, loop Loop, shared *state.Shared, host worker.Host) *Service {
	if o.StepBytes == 0 {
		o.StepBytes = DefaultStepBytes
	}
	s := &Service{opt: o, loop: loop, state: shared, serving: shared.Serving(), host: host, said: map[string]time.Duration{},
		admission: admission{writesMax: o.OutstandingMax, bytesMax: writeBytesMax, throttle: o.Throttle.Requests}}
	s.written = tally{in: &s.Counters.Namespaces, of: bytesWritten}
	if o.WriteBytesMax > 0 {
		s.admission.bytesMax = int(min(o.WriteBytesMax, writeBytesMax))
	}
	s.intake.bytesMax = 4 * s.admission.bytesMax
	s.directory.init(host, s.serving)
	s.activity.roll(host.Now())
	s.locals.init(o.IDs, s.serving)
	s.bucket.init(o.ConnectionThrottle, host.Now())
	s.expectLeader()
	s.sender.shed = func() { s.shedOutput(); s.shedWatches() }
	s.sender.wake = host.Start("sender", &s.sender)
	return s
}

// Open returns a new connection, or nil if a limit is reached. The caller steps it until it is done.
func (s *Service) Open(socket Socket, from auth.Connection, remote string) *Conn {
	c := &Conn{s: s, socket: socket, from: from, remote: remote, opened: s.host.WallMs(), queue: queue{answerBytes: answerBytesGuess},
		frameBytesMax: s.opt.FrameBytesMax, reads: tally{in: &s.Counters.Namespaces, of: bytesRead}}
	if err := c.addIdentities([]tree.Identity{{Scheme: "ip", ID: from.Address}}); err != nil {
		return nil
	}
	c.reader.Settings = s.opt.Settings
	c.deadline.Store(int64(s.host.Now() + s.opt.HandshakeTimeout))
	if int64(s.host.Now()) < s.refuseUntil.Load() {
		s.Counters.Rejected.Add(1)
		return nil
	}
	if ok, limit, setting := s.directory.add(c, s.opt.ClientsPerHost, s.opt.ClientsMax); !ok {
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
	if l := s.opt.Log.Debug(); l.Enabled() {
		l.Str("client", c.remote).Str("session", fmt.Sprintf("0x%x", c.session.Load())).Msg(what)
	}
}

// forget removes a connection that has ended.
func (s *Service) forget(c *Conn) {
	s.Counters.Ended.Add(1)
	c.countTLS(0)
	if c.session.Load() != 0 {
		s.logClient(c, "client disconnected")
	}
	s.packets.Lock()
	s.directory.remove(c)
	s.packets.take(c)
	s.packets.Unlock()
	c.mu.Lock()
	s.Counters.Reads.Merge(c.answers)
	c.reads.flush()
	c.mu.Unlock()
	for more := true; more; { // others must not wait for the end of a client with a million watches
		s.state.RLock()
		s.state.Watches.Lock()
		more = s.state.Current().Watches.RemoveSome(tree.WatcherID(c.id))
		s.state.Watches.Unlock()
		s.state.RUnlock()
	}
}

// waitForIndex makes c continue when a read index covers its sync. c.mu is held.
func (s *Service) waitForIndex(c *Conn) {
	if !c.waitsForIndex {
		c.waitsForIndex = true
		s.indexLock.Lock()
		s.indexed = append(s.indexed, c)
		s.indexLock.Unlock()
	}
}

// ReadIndexReached answers the syncs up to this round.
func (s *Service) ReadIndexReached(round uint64) {
	s.reached.Store(round)
	s.ReadIndexConfirmed(round)
	s.reports.reach(round)
	s.indexLock.Lock()
	conns := s.indexed
	s.indexed = nil
	s.indexLock.Unlock()
	for _, c := range conns {
		c.mu.Lock()
		c.waitsForIndex = false
		if c.stage < draining {
			c.advance()
			if c.queue.indexes > 0 {
				s.waitForIndex(c)
			}
		}
		s.markDirty(c)
		c.mu.Unlock()
	}
}

// WatchEvent implements tree.EventSink.
func (s *Service) WatchEvent(w tree.WatcherID, ev *tree.Event) {
	if s.event != ev {
		s.countEvent()
		s.event = ev
	}
	s.told++
	s.spent += eventCost
	if c := s.directory.find(uint64(w)); c != nil {
		c.mu.Lock()
		c.event(ev)
		s.markDirty(c)
		c.mu.Unlock()
	}
}

// countEvent notes how many clients the last event was for.
func (s *Service) countEvent() {
	if s.event != nil {
		s.Counters.Watchers[s.event.Type].Add(s.told)
		s.event, s.told = nil, 0
	}
}

// Reply implements replica.Sink.
func (s *Service) Reply(req uint64, z zxid.Zxid, txn *tree.Transaction, res *tree.Result) {
	s.locals.finished(txn)
	c := s.directory.find(tree.RequestConnection(req))
	if c == nil {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if txn.Op == tree.OpCreateSession || txn.Op == tree.OpAttachSession {
		if txn.Op == tree.OpAttachSession {
			s.Counters.Renewed.Add(1)
		}
		c.established(res)
	} else {
		if s.opt.Audit != nil {
			c.audit(txn, res)
		}
		if res.Failed() {
			c.refusedWrite(txn, res)
		} else {
			c.noteGrowth(res)
		}
		c.cost = 0
		c.complete(tree.RequestSequence(req), z, res)
		s.spent += c.cost
	}
	s.markDirty(c)
}

// SessionMoved implements replica.Sink.
func (s *Service) SessionMoved(session uint64, owner zxid.ServerID, req uint64) {
	var c *Conn
	if owner == s.opt.Server {
		c = s.directory.find(tree.RequestConnection(req))
	}
	if old := s.directory.attach(session, c); old != nil && old != c {
		s.closeOnFlush(old)
	}
}

// Spent implements replica.Sink.
func (s *Service) Spent() int {
	spent := s.spent
	s.spent = 0
	return spent
}

// SessionClosed implements replica.Sink.
func (s *Service) SessionClosed(res *tree.Result) {
	c := s.directory.attach(res.Session.ID, nil)
	s.auditEnd(c, res)
	if c != nil {
		s.closeOnFlush(c)
	}
}

func (s *Service) closeOnFlush(c *Conn) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.closeWhenSent()
	s.markDirty(c)
}

// markDirty adds c to the connections that the next Flush sends to. c.mu is held.
func (s *Service) markDirty(c *Conn) {
	if !c.out.scheduled {
		c.out.scheduled = true
		s.dirty = append(s.dirty, c)
	}
}

// flushAtOnce is the number of connections up to which the event loop sends replies itself.
const flushAtOnce = 4

// Flush sends new output. For a few connections it does so at once; otherwise the sender does it, so that the
// next batch need not wait. busy reports that another batch is waiting.
func (s *Service) Flush(busy bool) {
	if s.writes.Count > 0 {
		s.Counters.Writes.MergeAll(&s.writes)
		s.writes = latency.Histogram{}
	}
	s.countEvent()
	s.written.flush()
	s.batch = nil
	switch {
	case len(s.dirty) == 0:
		return
	case len(s.dirty) <= flushAtOnce && !busy:
		for _, c := range s.dirty {
			c.send()
		}
	default:
		s.sender.add(s.dirty...)
	}
	clear(s.dirty)
	s.dirty = s.dirty[:0]
}

// Sweep closes connections and local sessions that have timed out. It returns the sessions that were active
// since the last call. every is the period of the calls.
func (s *Service) Sweep(every time.Duration) (heard []uint64) {
	now, wait, held, leases := s.host.Now(), s.expectsLeader(), s.holding(), false
	for _, c := range s.directory.all() {
		if !wait {
			c.retryConnect()
		}
		if at := c.deadline.Load(); at > 0 && int64(now) >= at && !c.lingers(now) {
			if c.session.Load() == 0 {
				s.Counters.Silent.Add(1)
			}
			c.abort()
			continue
		}
		// A client whose requests wait because this server is busy counts as active.
		id := c.session.Load()
		leases = s.renewLease(c) || leases
		if active := c.heard.Swap(false) || c.waitsForServer.Load(); active && id != 0 && !s.locals.touch(id, now) {
			if held {
				c.heard.Store(true) // for the first report after the hold
				continue
			}
			heard = append(heard, id)
			c.lease.reported(now)
		}
	}
	if leases && !held {
		s.reports.add(s.loop.ReadIndex(), now)
	}
	for _, l := range s.locals.expire(now, every+time.Duration(clock.PauseMax)*time.Millisecond) {
		s.expireLocally(l, now)
	}
	s.closeStalled(now)
	s.shedTLSBuffers()
	s.summarizeExpiries(now)
	s.endSlowdowns(now)
	s.recallRefusedWatchers()
	s.activity.roll(now)
	s.logLock.Lock()
	toLog := s.toLog
	s.toLog = nil
	s.logLock.Unlock()
	s.warnOfMemory(now) // before the refusals that it explains
	for _, write := range toLog {
		write()
	}
	return heard
}
