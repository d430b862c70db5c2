package engine

import (
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"
	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/disk"
	"github.com/zabkeeper/zabkeeper/node/internal/serving"
	"github.com/zabkeeper/zabkeeper/node/latency"
	"github.com/zabkeeper/zabkeeper/node/peer"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/node/state"
	"github.com/zabkeeper/zabkeeper/node/worker"
	"github.com/zabkeeper/zabkeeper/wire"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Peers sends messages to other servers. No method waits.
type Peers interface {
	SendElection(to zxid.ServerID, m *election.Message)
	// Send sends messages in order. SendNow does so on the caller's goroutine as far as possible.
	Send(id zab.LinkID, m []zab.Message)
	SendNow(id zab.LinkID, m []zab.Message)
	SendSnapshot(id zab.LinkID, z zxid.Zxid, file io.ReaderAt, size int64, done func(error))
	Dial(id zxid.ServerID)
	CloseLink(id zab.LinkID)
	Peers() []peer.Peer
	SetPeers(peers []peer.Peer)
	// Hears reports whether a server is connected to this server's server_port.
	Hears(id zxid.ServerID) bool
}

// Observer lets the simulator check what the engine does.
type Observer interface {
	// Ready is called before the engine carries out what the replica asks for.
	Ready(rd *replica.Ready)
	// Applied is called after records were applied; z is the last record before them.
	Applied(z zxid.Zxid)
	// Durable is called when the disk work up to seq is complete.
	Durable(seq uint64)
	SnapshotWritten(z zxid.Zxid, digest uint64)
	Installed()
	// RoundEnded is called at the end of a step of the event loop.
	RoundEnded()
}

// Member is one row of the node table.
type Member struct {
	ID            zxid.ServerID
	Voter         bool
	Vote          quorum.Vote
	ServerAddress string // election, host:port
	LeaderAddress string // broadcast, host:port
	// Row is the text after server.N= in /zookeeper/config.
	Row string
}

// Options are the settings of an Engine.
type Options struct {
	Self    Member
	Members []Member
	// Joining is set if this server is not a member yet. It follows without a vote.
	Joining bool
	// JoinWithoutToken allows servers to follow without an invitation.
	JoinWithoutToken bool
	// Standalone makes this server call itself standalone while it is the only member.
	Standalone bool

	TableHash uint64
	// TableDiffers is called with another server's node table if it differs from this one's while the cluster
	// is being founded. It returns the error with which this server must stop.
	TableDiffers func(server zxid.ServerID, text string) error

	Replica replica.Options
	// ReadOnlyAfter is how long this server looks for a leader before it serves read-only clients; 0 for
	// never.
	ReadOnlyAfter time.Duration
	// MinSession is the shortest timeout of a session.
	MinSession time.Duration

	SnapshotRecords int
	SnapshotBytes   int64
	// ScrubPause is the shortest time between two readings of all stored files; 0 for the default.
	ScrubPause time.Duration

	Random *rand.Rand
	Log    zerolog.Logger
	// Fail stops the server, because its disk cannot be trusted or its settings are wrong.
	Fail     func(error)
	Observer Observer // nil for none
}

// Counters hold the engine's statistics.
type Counters struct {
	Elections, Diffs, Snaps atomic.Uint64
	Sync, Snapshot          latency.Meter
	Pauses                  latency.Meter   // of the event loop that were longer than clock.PauseMax
	SlowSyncs               atomic.Uint64   // syncs that took at least slowSync
	Applied                 atomic.Uint64   // records
	Received                atomic.Uint64   // records from a leader
	Learned                 atomic.Uint64   // records that were applied while another server led
	Batches                 latency.Numbers // records that one sync covered
	Expired                 atomic.Uint64   // sessions that this server expired
	Scrubs                  atomic.Uint64   // readings of all stored files
	Proposals               Proposals
	FollowerSync            latency.Meter // from the choice of a leader until clients were served, as a voter
	ObserverSync            latency.Meter // the same, as an observer
	Looking                 latency.Meter // how long each search for a leader took, until clients were served
	LookingToLead           latency.Meter // the same, for searches after which this server led
	Holds                   latency.Meter // how long clients were kept without a leader
	Resent                  atomic.Uint64 // transactions that were sent late or again
	LeadsSince              atomic.Int64  // when it became leader, by the server's clock; 0 if it is not leader
}

// Engine is one server's event loop and disk work.
type Engine struct {
	opt      Options
	host     worker.Host
	disk     *disk.Disk
	state    *state.Shared
	replica  *replica.Replica
	serving  *serving.Machine
	clients  clientService
	peers    Peers
	wake     func(now bool)
	Counters Counters

	inbox     inbox
	log       logWriter
	snapshots snapshots
	sending   sending
	healing   healing
	members   membership
	health    health
	hold      hold
	drain     *drain // nil unless a drain is in progress
	drainOnce sync.Once

	lastTick      time.Duration
	lastSweep     time.Duration
	lastLeases    time.Duration
	sweepEvery    time.Duration // how often active sessions are reported
	servedLast    time.Duration // when the server last had a leader, or when it started
	followsSince  time.Duration // when this server chose its leader; 0 once it serves clients
	looksSince    time.Duration // when the search for a leader began; 0 if there is a leader
	noRoomLogged  time.Duration // when a full disk was last logged
	relievedAt    time.Duration // when clients last had to leave room
	blockedSince  time.Duration // when the log had to wait for its next segment; 0 if it does not
	timed         timedBatch
	why           string          // reason for the current role, in words
	missing       []zxid.ServerID // servers that a new cluster waits for
	missingLogged bool
	setback       setback
	linked        map[zab.LinkID]zxid.ServerID // the server at the other end
	receivedAt    uint64                       // Counters.Received when this server chose its leader
	send          []zab.Message
	sentTo        []zab.LinkID
	round         taken
	ending        atomic.Bool
	role          atomic.Pointer[Role]
	tableWaits    atomic.Pointer[string]
}

// New returns the engine of a server that has recovered its state. Call Start next.
func New(o Options, d *disk.Disk, rec zab.Recovered, shared *state.Shared, host worker.Host) *Engine {
	e := &Engine{opt: o, host: host, disk: d, state: shared, serving: shared.Serving(), peers: noPeers{}, servedLast: host.Now(), looksSince: max(host.Now(), 1),
		linked: make(map[zab.LinkID]zxid.ServerID),
		// The shortest session's lease must have time left for the leader's answer to a report.
		sweepEvery: max(TickEvery, min(o.MinSession/8, time.Second))}
	own, _ := wire.ParseEnsembleServer(o.Self.Line()) // tests have rows without addresses
	o.Replica.Zab.Complete, o.Replica.Zab.TableIncomplete = e.complete, own.Addresses()[0].Anywhere()
	o.Replica.Zab.AtAddress = e.atAddress
	e.replica = replica.New(o.Replica, rec, shared.Current())
	e.sending.awaits = e.replica.Core().AwaitsSnapshot
	e.inbox.read = 1
	e.log.init(e)
	e.members.init(e)
	e.noteRole()
	return e
}

// Start connects the engine to its clients. wake must make the engine step again; if now is set, it does so
// on the caller's goroutine if possible.
func (e *Engine) Start(clients Clients, wake func(now bool)) {
	e.clients = asService(clients, e.serving)
	e.wake = wake
	e.replica.SetWaiters(e.clients)
	e.log.wake = e.host.Start("log writer", &e.log)
}

// SetTransport connects the engine to the other servers.
func (e *Engine) SetTransport(p Peers) {
	e.Post(func() {
		e.peers = p
		e.refreshPeers()
	})
}

// Finish lets the pending disk work complete. The event loop must not step again.
func (e *Engine) Finish() {
	e.ending.Store(true)
	for _, file := range e.sending.opened.finish() {
		e.closeLater(file)
	}
	e.log.finish()
}

// TickEvery is the resolution of all protocol timeouts.
const TickEvery = 10 * time.Millisecond

// Step implements worker.Worker: a round of the event loop.
func (e *Engine) Step() worker.Next {
	if e.host.Now()-e.lastTick >= TickEvery/2 {
		e.tick()
	}
	e.inbox.take(&e.round)
	for i := range e.round.events {
		e.handle(&e.round.events[i])
		e.round.events[i] = event{}
	}
	if e.replica.Core().Redials() != 0 {
		e.replica.CheckConnections(e.peers.Hears)
	}
	e.replica.SubmitAwaited(e.round.submits)
	if e.round.reads && !e.holding() { // release asks again
		e.replica.ReadIndex(e.round.read)
	}
	more := e.carryOut()
	if o := e.opt.Observer; o != nil {
		o.RoundEnded()
	}
	if more {
		return worker.Next{}
	}
	return worker.Next{State: worker.Parked, At: e.lastTick + TickEvery}
}

func (e *Engine) tick() {
	was := e.lastTick
	e.lastTick = e.host.Now()
	if gap := e.lastTick - was; was > 0 && gap > pauseMin {
		e.notePause(gap)
	}
	e.replica.Tick(clock.Millis(e.lastTick/time.Millisecond), e.host.WallMs())
	e.noteHealth()
	for _, x := range e.replica.Expiries() {
		if x.SilenceMs > 0 {
			e.Counters.Expired.Add(1)
		}
		e.clients.Expired(&x)
	}
	e.sweepRoster()
	if e.lastTick-e.lastLeases >= e.sweepEvery/4 {
		e.lastLeases = e.lastTick
		e.clients.EndLeases(e.sweepEvery / 4)
		if e.holding() {
			e.limitHold()
		}
	}
	if e.lastTick-e.lastSweep >= e.sweepEvery {
		if e.lastSweep = e.lastTick; e.lastTick-was >= e.sweepEvery {
			e.lastSweep -= max(0, e.sweepEvery-2*TickEvery) // the pings that arrived during the pause are still unread
		}
		e.sweep()
		e.noteMissing()
		e.noteTable()
		e.heal()
	}
	if e.drain != nil {
		e.continueDrain()
	}
	if len(e.sending.waiting) > 0 {
		e.serveRecipients(0)
	}
}

// sweep reports the active sessions to the leader.
func (e *Engine) sweep() {
	if heard := e.clients.Sweep(e.sweepEvery); len(heard) > 0 {
		e.replica.Touch(heard)
	}
}

func (e *Engine) handle(in *event) {
	switch {
	case in.do != nil:
		in.do()
	case in.seq > 0:
		e.persisted(in)
	}
	if len(in.messages) > 0 && e.tracing() {
		e.traceReceived(in.link, in.messages)
	}
	for _, m := range in.messages {
		e.witnessMessage(in.link, m)
		e.replica.Message(in.link, m)
	}
}

// carryOut does what the replica asks for until it asks for nothing more. It returns true if it stopped
// earlier, because applying took so long that the clock must be checked first.
func (e *Engine) carryOut() (more bool) {
	for !more {
		rd := e.replica.Ready()
		if o := e.opt.Observer; o != nil {
			seen := rd // so that rd stays on the stack
			o.Ready(&seen)
		}
		e.noteDecisions(&rd)
		if rd.Resent > 0 {
			e.Counters.Resent.Add(uint64(rd.Resent))
		}
		e.noteProgress(rd.Persist)
		e.log.enqueue(rd.Persist)
		e.sendAll(&rd)
		for _, q := range rd.ReadLog {
			e.host.Start("log reader", &logReader{e, q})
		}
		for _, id := range rd.SendSnapshot {
			e.sendSnapshot(id)
		}
		if rd.Apply {
			more = e.apply()
		}
		if rd.Confirmed != 0 {
			e.clients.ReadIndexConfirmed(rd.Confirmed)
		}
		e.grant(rd.ReadIndex)
		if !rd.Apply {
			break
		}
	}
	e.log.noteDecided(e.replica.Decided())
	e.updateMode()
	return more
}

// apply applies committed records and sends the replies. It reports whether more records are left.
func (e *Engine) apply() (more bool) {
	before := e.state.Applied()
	e.state.Lock()
	more = e.replica.Apply(e.clients)
	e.state.NoteApplied()
	e.state.Unlock()
	count := uint64(e.state.Applied().Counter())
	if e.state.Applied().Epoch() == before.Epoch() {
		count = uint64(e.state.Applied() - before)
	}
	e.Counters.Applied.Add(count)
	if !e.replica.Core().IsLeader() {
		e.Counters.Learned.Add(count)
	}
	if o := e.opt.Observer; o != nil {
		o.Applied(before)
	}
	e.clients.Flush(e.Busy())
	e.considerSnapshot()
	return more
}

// grant answers the syncs of all rounds up to this one.
func (e *Engine) grant(round uint64) {
	if round == 0 {
		return
	}
	e.state.RLock()
	e.clients.ReadIndexReached(round)
	e.state.RUnlock()
	e.clients.Flush(e.Busy())
}

// Busy reports whether the server is loaded enough for batches to form. Then each stage should take
// everything that waits, and the stages run in parallel. Any goroutine may call it.
func (e *Engine) Busy() bool { return e.log.pending.Load() > pendingQuiet }

// pendingQuiet is the number of pending disk operations up to which the server does not count as busy.
const pendingQuiet = 1

// Replica gives the simulator access to the event loop's state.
func (e *Engine) Replica() *replica.Replica { return e.replica }

// Sealed reports whether all disk work is done and the log is sealed.
func (e *Engine) Sealed() bool { return e.log.pending.Load() == 0 && e.log.quiet.Load() }

// Do runs f in the event loop's next step. f may use the replica.
func (e *Engine) Do(f func(r *replica.Replica)) { e.Post(func() { f(e.replica) }) }
