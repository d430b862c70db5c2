package replica

import (
	"math/rand/v2"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/node/internal/linkprobe"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Options do not change while a Replica runs.
type Options struct {
	Zab            zab.Options
	ElectionTiming election.Timing
	Settings       tree.Settings
	// ExpiryGranule is the resolution of session deadlines.
	ExpiryGranule clock.Millis
	// ReportPeriod is how often servers call TouchSessions. A session gets that much more time than its timeout.
	ReportPeriod clock.Millis
	// TreeBytesMax is the size at which this server, as leader, refuses to let the tree grow. 0 means no limit.
	TreeBytesMax int64
	// ApplyCostMax limits the work of one Apply, in the units of tree.Result.Cost. 0 means the work of about 5 ms.
	ApplyCostMax int
	Reaping      ReaperOptions
	Reconfig     Reconfig
	// Omits reports whether this server's settings omit a protection, so that it serves no clients. It may be nil.
	Omits func() bool
	// MayReconfigure can refuse the members that a reconfig asks for; nil allows all.
	MayReconfigure func(current, next []zab.Member) bool
	// NameGuests gets the members that a permitted reconfig asks for, if their quorum is not up to date. It reports whether that
	// has allowed a connected server to follow. It may be nil.
	NameGuests func(future []zab.Member) bool
	// Priority is this server's priority for leadership. A leader with a lower priority transfers its leadership to
	// this server.
	Priority uint8
	Random   *rand.Rand
}

// Outbound is an election message to a peer.
type Outbound = election.Outbound

// Ready tells the caller what to do after a batch of inputs.
type Ready struct {
	zab.Ready
	Election []Outbound
	// ReadIndex is the newest round whose reads may be answered now, together with all earlier rounds; 0 if
	// there is no new one.
	ReadIndex uint64
	// Confirmed is the newest round for which the leader has shown that it still has a quorum; 0 if there is no new one. Unlike
	// ReadIndex, it does not wait for any record.
	Confirmed uint64
	// Resent is the number of clients' transactions that were sent late, or sent again, because of an interruption of
	// the service.
	Resent int
	// Apply asks for a call of Replica.Apply.
	Apply bool
	// Advice holds the election's decisions, for logging.
	Advice []election.Suggestion
}

// Sink receives the results of applied transactions for this server's own clients.
type Sink interface {
	tree.EventSink
	// Reply delivers the result of a local client's request. txn and res are valid only during the call.
	Reply(request uint64, z zxid.Zxid, txn *tree.Transaction, res *tree.Result)
	// OnWriteApplied reports a transaction that has changed znodes for a client of any server.
	OnWriteApplied(txn *tree.Transaction, res *tree.Result)
	// SessionClosed reports that a session was closed or has expired.
	SessionClosed(res *tree.Result)
	// SessionMoved reports that a session was created or attached. It gets the server to which the session is now
	// connected, and that server's request number for the transaction.
	SessionMoved(session uint64, owner zxid.ServerID, request uint64)
	// TakeReplyCost returns the cost of the calls since the last TakeReplyCost, in the units of tree.Result.Cost.
	TakeReplyCost() int
}

// Replica is one server without I/O. It is not safe for concurrent use.
type Replica struct {
	opt      Options
	core     *zab.Core
	election *election.Core
	state    *State

	now    clock.Millis // monotonic
	wallMs int64        // the timestamp of the next transaction, in milliseconds since the Unix epoch

	// appliedAtTick is the last record that was applied before the last Tick.
	appliedAtTick zxid.Zxid

	// out collects the outputs until the caller takes them with Ready.
	out Ready
	// backlog holds what is committed, but not applied yet.
	backlog backlog

	// local is what the election was last told about this server. Its lists of servers are costly to build, so they are
	// built again only if serversChanged is set.
	local          election.Local
	serversChanged bool
	// guests are the servers that get heartbeats although they are not members; see SetGuests.
	guests []zxid.ServerID
	// succession holds the results of probing the links between the other voters. Only FaultTolerance uses them.
	succession linkprobe.Links
	// transferPending is set if a leadership transfer has made the broadcast lead or follow without the election's
	// advice. The broadcast then has more outputs, which exchangeWithElection must fetch.
	transferPending bool
	// electionCall is zero unless this server leads.
	electionCall electionCall
	// diskFull is set while the disk has no space for another segment of the log.
	diskFull bool
	// diskLimit is the size at which the disks stop the growth of the tree; 0 for none. See SetDiskBasedTreeLimit.
	diskLimit int64
	// preferred are the servers with a higher priority than this one.
	preferred map[zxid.ServerID]*preferredLeader

	// A transaction of this server's clients stays in r.outbox until it is applied. A follower copies it to r.forward,
	// which becomes the next message to the leader. A leader passes it to r.order.
	outbox  outbox
	waiters Waiters
	forward []byte
	order   proposalQueue

	// lastReadRound is the newest round of reads that this server has started. The field 'grants' has the leader's
	// replies, in order. Each stays until this server has applied the record that it names.
	lastReadRound uint64
	grants        []zab.Grant

	// expiry is nil unless this server leads and has the whole table of sessions.
	expiry  *sessionTracker
	expired []tree.Expiry // since the last call of TakeExpiries
	reaper  reaper

	// wasCopy is set if the tree was a copy of another cluster's at the last Apply.
	wasCopy  bool
	takeback migrationRollback

	comparison digestComparison
	mismatch   foundMismatch
}

// New returns a Replica that continues from the recovered rec and state.
func New(o Options, rec zab.Recovered, state *State) *Replica {
	o.Zab.Random = o.Random
	r := &Replica{
		opt: o,
		election: election.New(election.Options{
			Self:     o.Zab.Self,
			Timing:   o.ElectionTiming,
			Priority: o.Priority,
			Random:   o.Random,
		}),
		state:          state,
		serversChanged: true,
		reaper:         reaper{membersChanged: true},
		preferred:      make(map[zxid.ServerID]*preferredLeader),
		outbox:         outbox{interrupted: true},
	}
	r.opt.Zab.MayServe = r.followerFormatSuffices
	r.core = zab.New(r.opt.Zab, rec)
	return r
}

// Core returns the broadcast. The caller reports links and completed disk work to it.
func (r *Replica) Core() *zab.Core { return r.core }

// Election returns the election. The caller reports refused connections to it. Messages from server_port go to
// ElectionMessage instead.
func (r *Replica) Election() *election.Core { return r.election }

// State returns the replicated state. The caller must hold its lock.
func (r *Replica) State() *State { return r.state }

// LastAppliedAndDurable returns the newest record that is both applied and durable on this server. The log may be marked as committed
// only up to that record. Beyond that record, a lagging disk may still hold old records that the leader has since
// replaced. If they were marked as committed, a restart would apply them.
func (r *Replica) LastAppliedAndDurable() zxid.Zxid { return min(r.state.Zxid, r.core.Durable()) }

// Tick advances time. now is monotonic. wallMs is the wall clock in milliseconds since the Unix epoch; it is
// used only for timestamps (rule no-wall-clock).
func (r *Replica) Tick(now clock.Millis, wallMs int64) {
	gap := now - r.now
	paused := r.now > 0 && gap > clock.PauseMax
	if paused {
		r.outbox.paused = true
	}
	r.now = now
	r.appliedAtTick = r.state.Zxid
	r.wallMs = nextTimestamp(r.wallMs, wallMs)
	// The broadcast comes first: a leader that was paused for too long must step down before it expires a
	// session.
	r.core.Tick(now)
	r.order.tick(r.core)
	r.election.Tick(now)
	r.stepDownIfDiskStuck()
	r.maybeStepDownForElection()
	if r.expiry != nil {
		if paused {
			r.expiry.discountPause(gap)
		}
		r.expiry.initNextDeadlines(r.state.Tree)
		r.expireSessions()
	}
	r.reapExpiredZnodes()
	r.keepEpochAboveMirrorSource()
	r.rollBackInterruptedMigration()
	r.compareDigestsIfDue()
}

// clockStepBackMsMax is the largest backward step of the wall clock during which timestamps stand still instead of
// going back.
const clockStepBackMsMax = 60_000

// nextTimestamp returns the next timestamp, given the last one and the wall clock. Small corrections of the clock do
// not make timestamps go back. A large correction means that the earlier time was wrong, so timestamps follow the
// clock.
func nextTimestamp(last, now int64) int64 {
	if last-now > clockStepBackMsMax {
		return now
	}
	return max(last, now)
}

// InstallSnapshot replaces the replicated state by an installed snapshot. The caller holds the tree's lock and has
// already reported the install with Persisted.
func (r *Replica) InstallSnapshot(s *State) {
	covered := 0
	for _, rec := range r.backlog.records {
		if rec.Zxid <= s.Zxid {
			covered++
		}
	}
	r.backlog.drop(covered)
	r.state = s
	r.updateCoreBacklog()
}
