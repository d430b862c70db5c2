package replica

import (
	"bytes"
	"encoding/binary"
	"math"
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/election"
	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/leaderport"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Kinds of messages that a follower's replica sends to its leader's over the broadcast's links.
const (
	// TransactionRequest carries clients' framed transactions.
	TransactionRequest zab.Kind = leaderport.TransactionRequest
	// SessionTouch carries the sessions whose clients were active recently, as u64 each.
	SessionTouch zab.Kind = leaderport.SessionTouch
	// ElectionCall asks the leader to step down, so that a new election starts.
	ElectionCall zab.Kind = leaderport.ElectionCall
	// HandOverCall asks the leader to give its leadership to the server in Seq.
	HandOverCall zab.Kind = leaderport.HandOverCall
)

// KindName returns the name of any message on leader_port in logs and documentation.
func KindName(k zab.Kind) string {
	if name := leaderport.Name(uint8(k)); name != "" {
		return name
	}
	return k.String()
}

// Options do not change while a Replica runs.
type Options struct {
	Zab            zab.Options
	ElectionTiming election.Timing
	Settings       tree.Settings
	// ExpiryGranule is the resolution of session deadlines.
	ExpiryGranule clock.Millis
	// TreeBytesMax is the size at which this server, as leader, refuses to let the tree grow; 0 for no limit.
	TreeBytesMax int64
	// ApplyCostMax limits the work of one Apply, in the tree's units; 0 for about 5 ms.
	ApplyCostMax int
	Reaping      Reaping
	Reconfig     Reconfig
	// Priority makes a leader with a lower one hand over to this server.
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
	// Resent is the number of clients' transactions that were sent late or again, after a break.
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
	// Written reports a transaction that has changed znodes for a client of any server.
	Written(txn *tree.Transaction, res *tree.Result)
	// SessionClosed reports that a session was closed or has expired.
	SessionClosed(res *tree.Result)
	// SessionMoved reports that a session was created or attached. owner is the server it is now connected
	// to, and request is that server's number for the transaction.
	SessionMoved(session uint64, owner zxid.ServerID, request uint64)
	// Spent returns the cost of the calls since the last Spent, in the tree's units.
	Spent() int
}

// Replica is one server without I/O. It is not safe for concurrent use.
type Replica struct {
	opt      Options
	core     *zab.Core
	election *election.Core
	state    *State

	now  clock.Millis
	wall int64 // the time of the latest transaction

	local   election.Local
	backlog backlog
	grants  []zab.Grant   // read rounds that wait for records to be applied
	asked   uint64        // the newest read round
	expiry  *expiry       // nil unless serving as leader
	expired []tree.Expiry // since the last call of Expiries
	reaper  reaper
	out     Ready
	forward []byte   // clients' transactions to send to the leader
	order   ordering // used while leading
	stale   bool     // the members in local are out of date
	offered bool     // the core has news after a handover
	guests  []zxid.ServerID
	noRoom  bool // the disk has no room for another segment of the log
	copied  bool // the tree was a copy of another cluster's at the last Apply
	absence absence
	outbox  outbox
	waiters Waiters

	preferred map[zxid.ServerID]*preferred
}

// New returns a Replica that continues from the recovered rec and state.
func New(o Options, rec zab.Recovered, state *State) *Replica {
	o.Zab.Random = o.Random
	r := &Replica{opt: o, state: state, outbox: outbox{broken: true}, preferred: make(map[zxid.ServerID]*preferred),
		core:     zab.New(o.Zab, rec),
		election: election.New(election.Options{Self: o.Zab.Self, Timing: o.ElectionTiming, Priority: o.Priority, Random: o.Random})}
	r.stale = true
	return r
}

// Core returns the broadcast. The caller reports links and completed disk work to it.
func (r *Replica) Core() *zab.Core { return r.core }

// Election returns the election. The caller passes messages from server_port to it.
func (r *Replica) Election() *election.Core { return r.election }

// State returns the replicated state. The caller must hold its lock.
func (r *Replica) State() *State { return r.state }

// Decided returns the newest record that is both applied and durable on this server. Only up to there may the
// log be marked as committed: the leader may have replaced later records in a log that lags, and a restart
// would apply them.
func (r *Replica) Decided() zxid.Zxid { return min(r.state.Zxid, r.core.Durable()) }

// Tick advances time. now is monotonic. wallMs is the wall clock in milliseconds since the Unix epoch; it is
// used only for timestamps (rule no-wall-clock).
func (r *Replica) Tick(now clock.Millis, wallMs int64) {
	gap := now - r.now
	paused := r.now > 0 && gap > clock.PauseMax
	if paused {
		r.outbox.paused = true
	}
	r.now = now
	r.wall = stamped(r.wall, wallMs)
	// The broadcast comes first: a leader that was paused for too long must step down before it expires a
	// session.
	r.core.Tick(now)
	r.order.tick(r.core)
	r.election.Tick(now)
	r.stepAside()
	if r.expiry != nil {
		if paused {
			r.expiry.sleep(gap)
		}
		r.expiry.scan(r.state.Tree)
		r.expire()
	}
	r.reap()
	r.outrank()
	r.takeBack()
}

// outrank keeps this cluster's epoch above that of the cluster that it copies (rule outrank-the-original).
func (r *Replica) outrank() {
	if original, _ := r.state.Tree.Mirror().Original(); original != 0 {
		r.core.RenewAbove(original.Epoch())
	}
}

// absence is a time in which this cluster is not in charge of its tree, but can take that back.
type absence struct {
	steps [][]byte // that would end it
	since clock.Millis
}

// absenceMax is how long a command may take to complete or undo what it has begun. 'zabkeeper lead' gives up earlier, and a
// copy clears the tree at once.
const absenceMax clock.Millis = 15_000

// takeBack puts this cluster in charge again if a command was interrupted that had only begun to hand over or to replace the
// tree.
func (r *Replica) takeBack() {
	steps := r.state.Tree.Mirror().TakeBack()
	if !slices.EqualFunc(steps, r.absence.steps, bytes.Equal) {
		r.absence = absence{steps: steps, since: r.now}
		return
	}
	// A request that is on its way could already replace the tree.
	quiet := r.core.Last() == r.state.Zxid && len(r.order.waiting) == 0
	if len(steps) == 0 || r.now-r.absence.since < absenceMax || !r.core.CanPropose() || !quiet {
		return
	}
	r.absence.since = r.now
	for _, step := range steps {
		r.propose(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpMirror,
			Identities: tree.NewIdentities([]tree.Identity{tree.Super}), Body: step}))
	}
}

// clockHoldMs is the largest step back of the wall clock that timestamps hide.
const clockHoldMs = 60_000

// stamped returns the timestamp that follows last when the wall clock says now. Small corrections of the
// clock do not make timestamps go back. After a large one the earlier time was wrong, so it is given up.
func stamped(last, now int64) int64 {
	if last-now > clockHoldMs {
		return now
	}
	return max(last, now)
}

// Install replaces the replicated state by an installed snapshot. The caller holds the tree's lock and has
// already reported the install with Persisted.
func (r *Replica) Install(s *State) {
	covered := 0
	for _, rec := range r.backlog.records {
		if rec.Zxid <= s.Zxid {
			covered++
		}
	}
	r.backlog.drop(covered)
	r.state = s
	r.reportBacklog()
}

// Message handles a message from leader_port.
func (r *Replica) Message(id zab.LinkID, m *zab.Message) {
	switch m.Kind {
	case TransactionRequest:
		if r.core.IsFollower(id) {
			tree.EachFramed(m.Payload, r.propose)
		}
	case SessionTouch:
		if r.core.IsFollower(id) {
			r.touch(m.Payload)
		}
	case ElectionCall:
		if r.core.IsFollower(id) {
			r.core.Leave("an election was called")
		}
	case HandOverCall:
		if r.core.IsFollower(id) && m.Seq <= math.MaxUint32 {
			r.core.HandOver(zxid.ServerID(m.Seq), handOverReason)
		}
	default:
		r.core.Step(id, m)
	}
}

// Submit orders a transaction or forwards it to the leader. It may be lost with the leader, or with the link to it.
func (r *Replica) Submit(txn []byte) {
	if r.core.Role() == zab.Leading {
		r.propose(txn)
		return
	}
	if len(r.forward)+len(txn) > forwardBytesMax {
		r.sendForward()
	}
	r.forward = tree.Frame(r.forward, txn)
}

// forwardBytesMax limits a message of forwarded transactions; a single larger transaction is still sent.
const forwardBytesMax = 1 << 20

func (r *Replica) sendForward() {
	if len(r.forward) > 0 {
		r.core.SendToLeader(zab.Message{Kind: TransactionRequest, Payload: r.forward})
		// The message owns the buffer now, and the next one will probably need as much.
		r.forward = make([]byte, 0, min(len(r.forward)+len(r.forward)/4, forwardBytesMax))
	}
}

// ReadIndex starts a round of reads that must see everything that any server has answered so far. Round
// numbers increase, and one round serves all reads that arrived together. Ready.ReadIndex reports when they
// may be answered.
func (r *Replica) ReadIndex(round uint64) {
	r.asked = round
	r.core.ReadIndex(round)
}

// Touch reports the local sessions whose clients were active since the last call.
func (r *Replica) Touch(sessions []uint64) {
	if r.expiry != nil {
		for _, s := range sessions {
			r.heardFrom(s)
		}
		return
	}
	var payload []byte
	for _, s := range sessions {
		payload = binary.LittleEndian.AppendUint64(payload, s)
	}
	r.core.SendToLeader(zab.Message{Kind: SessionTouch, Payload: payload})
}

func (r *Replica) touch(b []byte) {
	if r.expiry == nil {
		return
	}
	for ; len(b) >= 8; b = b[8:] {
		r.heardFrom(binary.LittleEndian.Uint64(b))
	}
}

// heardFrom restarts a session's timeout, even if a new leader has not reached that session in its table yet.
func (r *Replica) heardFrom(session uint64) {
	if r.expiry.touch(session, r.now) {
		return
	}
	if s, ok := r.state.Tree.Session(session); ok {
		r.expiry.add(session, clock.Millis(s.TimeoutMs), r.now)
	}
}

// attaches keeps a session from expiring until a transaction that attaches it is applied. Its client is not silent, but waits.
func (r *Replica) attaches(encoded []byte) {
	var txn tree.Transaction
	if r.expiry != nil && tree.DecodeTransaction(encoded, &txn) == nil && r.state.Tree.MayAttach(&txn) {
		r.heardFrom(txn.Session)
		r.expiry.attaching(txn.Session, 1)
	}
}

// expireMax limits the sessions that one tick expires. The next ticks expire the rest.
const expireMax = 1000

func (r *Replica) expire() {
	if _, taken, _ := r.state.Tree.Mirror().Successor(); taken || !r.core.CanPropose() {
		return // after a hand-over, the other cluster decides
	}
	for _, due := range r.expiry.due(r.now, expireMax) {
		s := due.session
		if _, known := r.state.Tree.Session(s); !known || r.state.Tree.FromOriginal(s) {
			continue // a copy lost it, or the original ends it, unless this cluster takes over
		}
		r.expiry.silences[s] = due.silence
		r.propose(tree.AppendTransaction(nil, &tree.Transaction{Op: tree.OpCloseSession, Session: s, Origin: 0, Identities: r.state.IdentitiesOf(s)}))
	}
}

// Ready returns the outputs since the last call.
func (r *Replica) Ready() Ready {
	r.resume()
	r.sendForward()
	r.orderWaiting()
	r.exchange()
	r.noteBreak()
	r.noteBatch()
	out := r.out
	r.out = Ready{}
	out.ReadIndex = r.readsReached()
	out.Apply = len(r.backlog.records) > 0
	return out
}

// exchange passes news between broadcast and election until neither has any.
func (r *Replica) exchange() {
	for {
		zr := r.core.Ready()
		r.merge(zr)
		r.handleEvents(zr.Events)
		r.refreshLocal()
		r.election.SetLocal(r.local)
		er := r.election.Ready()
		r.out.Election = append(r.out.Election, er.Send...)
		if er.Suggestion == nil {
			if r.far(er.Expected) {
				r.core.Expect(er.Expected)
				continue
			}
			if r.offered {
				r.offered = false
				continue
			}
			return
		}
		r.out.Advice = append(r.out.Advice, *er.Suggestion)
		if er.Suggestion.Lead {
			r.core.Lead()
		} else {
			r.core.Leave(er.Suggestion.Reason) // in case this server is trying to lead
			r.core.Follow(er.Suggestion.Follow)
		}
	}
}

func (r *Replica) merge(z zab.Ready) {
	o := &r.out.Ready
	o.Persist = append(o.Persist, z.Persist...)
	o.Send = append(o.Send, z.Send...)
	o.Close = append(o.Close, z.Close...)
	o.ReadLog = append(o.ReadLog, z.ReadLog...)
	o.SendSnapshot = append(o.SendSnapshot, z.SendSnapshot...)
	o.Events = append(o.Events, z.Events...)
	if z.Dial != 0 {
		o.Dial = z.Dial
	}
	if len(z.Deliver) > 0 {
		r.backlog.add(z.Deliver)
		r.reportBacklog()
	}
	for _, g := range z.Grants {
		// Accept only rounds that this server asked for, so that a faulty leader cannot fill its memory.
		if n := len(r.grants); g.Round <= r.asked && (n == 0 || g.Round > r.grants[n-1].Round) {
			r.grants = append(r.grants, g)
			r.out.Confirmed = g.Round
		}
	}
}

// handleEvents tells the election and session expiry about the broadcast's events.
func (r *Replica) handleEvents(events []zab.Event) {
	for _, e := range events {
		switch e.Kind {
		case zab.LeaderFailed:
			r.election.LeaderFailed()
		case zab.Established:
			r.election.LeaderEstablished()
			r.stale = true
		case zab.FollowFailed:
			r.election.FollowFailed(e.Server)
		case zab.BecameLooking:
			r.expiry, r.forward, r.grants = nil, nil, nil
			r.order = ordering{}
			r.stale = true
		case zab.SyncStarted, zab.BecameFollowing, zab.BecameLeading, zab.EpochChosen, zab.HistoryAdopted,
			zab.LinkRefused, zab.RenewalStarted, zab.TableDiffers, zab.TableFollowed:
		case zab.MembersProposed, zab.MembersChanged:
			r.stale = true
		case zab.LeadershipOffered:
			r.election.LeaderLeft(e.Epoch)
			r.offeredTo(e.Server)
			r.takeOver(e.Server)
		case zab.ServingStarted:
			if e.Server != 0 {
				r.election.Followed(e.Server)
			}
		}
	}
}

// startExpiry restarts the timeout of every session. It runs once the epoch record is applied, when the
// session table is complete.
func (r *Replica) startExpiry() {
	r.expiry = newExpiry(r.opt.ExpiryGranule, r.now)
	r.reaper = reaper{next: r.now + r.opt.Reaping.Interval} // give clients of the old leader time to reconnect
}

func (r *Replica) refreshLocal() {
	l := &r.local
	l.Role = electionRole(r.core)
	l.Last = r.core.Durable()
	l.Leader, l.LeaderEpoch = r.core.Leader()
	l.Established = r.core.Established()
	l.Live = r.core.Role() != zab.Looking
	l.Blank = r.core.Blank()
	l.Eligible, l.Full = r.core.Eligible(), r.noRoom || r.core.Stuck()
	if r.stale {
		r.stale = false
		l.Electorates, l.Peers = r.core.Electorates(), r.peers()
		r.forgetPreferred()
	}
}

func electionRole(c *zab.Core) election.Role {
	switch c.Role() {
	case zab.Looking:
		return election.Looking
	case zab.Leading:
		return election.Leading
	case zab.Following:
		if !c.Voter() {
			return election.Observing
		}
		return election.Following
	}
	return election.Looking
}

// readsReached returns the newest round for which this server has applied enough records, or 0.
func (r *Replica) readsReached() (round uint64) {
	n := 0
	for n < len(r.grants) && r.grants[n].Zxid <= r.state.Zxid {
		round = r.grants[n].Round
		n++
	}
	r.grants = slices.Delete(r.grants, 0, n)
	return round
}
