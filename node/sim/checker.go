package sim

import (
	"math/rand/v2"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/protocol/deviation"
	"github.com/zabkeeper/zabkeeper/node/internal/state"
	"github.com/zabkeeper/zabkeeper/node/replica"
	"github.com/zabkeeper/zabkeeper/tree"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// checker knows everything that happened in the cluster and checks the protocol's
// invariants. Its messages end with the name of a rule in docs/internals/rules.md.
type checker struct {
	w             *World
	leaders       map[zxid.Epoch]zab.Incarnation
	promises      map[promise]zab.Incarnation
	chains        map[zxid.Zxid]uint64        // the chain hash of every record that was ever in a log
	digests       map[zxid.Zxid]uint64        // the digest of every state at the end of a batch
	proposals     map[zxid.Zxid]request       // the records with requests of clients and operators
	requests      map[request]zxid.Zxid       // the requests that are committed
	archive       map[zab.Incarnation]entries // the logs of lost data directories
	lastCommitted map[zxid.Epoch]entry        // by epoch: the last record that its leader was the first to commit
	lastApplied   map[zxid.Epoch]zxid.Zxid    // the last record of the epoch that any server applied
	expiries      map[zxid.Zxid]uint64        // the records in which a leader expires a session

	committed    entry           // the highest commit point of all servers
	order        entries         // all committed records: the global order
	sharedAcked  int             // highest acknowledged version of the shared counter
	replies      int             // the number of answered operations
	newestWrite  zxid.Zxid       // the newest write whose reply a client has received
	claimed      claim           // the latest case in which a client saw itself holding the lock
	established  int             // how often a leader was established
	leaderID     zxid.ServerID   // the last established leader
	successor    zxid.ServerID   // the server to which this leader has transferred its leadership
	deposed      []zxid.ServerID // the leaders that were replaced without a leadership transfer
	droppedConns []droppedConn
	snapshots    int       // the number of snapshots that servers have installed
	newestState  zxid.Zxid // the newest record that any server has applied
	// leasesEndUntil is the time until which leases are allowed to end, because replacing a broken leader may take too
	// long for short sessions.
	leasesEndUntil  int64
	inactivePeriods []inactivePeriod
	introductions   []handshakeRecord
	configurations  []zxid.Zxid // all records with members that were ever in a log
	rareWrites      targetedPowerCuts
	drainResults    []*drainResult // of the drains that ended without a warning

	cores []*zab.Core     // reused by audit
	reach deviation.Tally // see Result.Reach

	establishedAt int64
	reportedAt    map[uint64]int64   // when a leader last got a report of each global session, or a server attached it
	expiredAt     map[uint64]int64   // when the expiry of each session was committed
	needsNoReply  map[zxid.Zxid]bool // records that may be committed without a reply: those that open a session, or have failed
	abandoned     map[request]bool   // by origin and connection: the client had left before the server read its request

	sidecarOf         map[request]*sidecar // by origin and connection
	sidecarsOfSession map[uint64][]*sidecar
	moves             int // the number of moves that sidecars have completed

	mustHideFailover bool // while set, clients must not notice a change of leader
	snapshotSentAt   int64
	barrierBreaks    int // how many of the next barriers are interrupted; see interruptResendBarriers
	barrierRandom    *rand.Rand

	treeChanged bool // a test has changed one server's tree
}

type promise struct {
	incarnation [16]byte
	epoch       zxid.Epoch
}

func newChecker(w *World) *checker {
	return &checker{
		w:                 w,
		leaders:           make(map[zxid.Epoch]zab.Incarnation),
		promises:          make(map[promise]zab.Incarnation),
		chains:            make(map[zxid.Zxid]uint64),
		digests:           make(map[zxid.Zxid]uint64),
		requests:          make(map[request]zxid.Zxid),
		archive:           make(map[zab.Incarnation]entries),
		lastCommitted:     make(map[zxid.Epoch]entry),
		lastApplied:       make(map[zxid.Epoch]zxid.Zxid),
		expiries:          make(map[zxid.Zxid]uint64),
		proposals:         make(map[zxid.Zxid]request),
		reportedAt:        make(map[uint64]int64),
		expiredAt:         make(map[uint64]int64),
		needsNoReply:      make(map[zxid.Zxid]bool),
		abandoned:         make(map[request]bool),
		sidecarOf:         make(map[request]*sidecar),
		sidecarsOfSession: make(map[uint64][]*sidecar),
	}
}

// checkPersistOps checks the operations that a server passes to its log writer.
func (ch *checker) checkPersistOps(s *server, ops []zab.PersistOp) {
	for i := range ops {
		op := &ops[i]
		var installed entry
		switch op.Kind {
		case zab.PersistAppend:
			last := s.history.written.last()
			for _, r := range op.Records {
				ch.checkAppend(s, last, r)
				last = entry{r.Zxid, r.Chain}
			}
		case zab.PersistInstall:
			if a := s.engine.StagedSnapshot(op.Link); a != nil {
				installed = entry{a.Zxid, a.Chain}
			}
		case zab.PersistPromise:
			if s.history.accepted > op.Epoch {
				ch.w.fail("server %d promises epoch %d after %d (one-promise-per-epoch)", s.id, op.Epoch, s.history.accepted)
			}
		case zab.PersistTruncate, zab.PersistBarrier, zab.PersistMark:
		}
		s.history.noteQueued(op, installed)
		ch.rareWrites.maybeCutPower(s, op)
	}
}

// checkPromise checks that a data directory never promises one epoch to two different leaders
// (rule one-promise-per-epoch).
func (ch *checker) checkPromise(s *server, e zxid.Epoch, to zab.Incarnation) {
	key := promise{s.dataDirIncarnation(), e}
	if other, ok := ch.promises[key]; ok && other != to {
		ch.w.fail("server %d promises epoch %d to the data directories %.4x and %.4x (one-promise-per-epoch)", s.id, e, other, to)
	}
	ch.promises[key] = to
}

// checkAppend checks a record that enters a log. It must follow the last record there, and no other
// log may have a different record or history with this zxid (rules no-gaps,
// same-zxid-same-history).
func (ch *checker) checkAppend(s *server, last entry, r record.Record) {
	if !r.Zxid.Follows(last.zxid) {
		ch.w.fail("server %d appends %s after %s (no-gaps)", s.id, r.Zxid, last.zxid)
	}
	if want := record.NextChain(last.chain, r.Zxid, r.Kind, r.Body()); want != r.Chain &&
		(last.zxid != 0 || r.Zxid.Counter() == 0) {
		ch.w.fail("server %d appends %s, whose chain hash does not follow from that of %s (no-gaps)", s.id, r.Zxid, last.zxid)
	}
	if c, ok := ch.chains[r.Zxid]; ok && c != r.Chain {
		ch.w.fail("server %d has a record %s that differs from an earlier one (same-zxid-same-history)", s.id, r.Zxid)
	}
	if _, known := ch.chains[r.Zxid]; !known {
		ch.checkNewRecord(s, r)
	}
	ch.chains[r.Zxid] = r.Chain
}

// checkNewRecord checks a record that enters a log for the first time.
func (ch *checker) checkNewRecord(s *server, r record.Record) {
	if r.Zxid.Counter() == 1 {
		ch.checkPrimaryIntegrity(s, r.Zxid.Epoch())
	}
	if r.Kind == record.Epoch && r.Chain == record.NextChain(0, r.Zxid, r.Kind, r.Body()) {
		ch.checkBootstrap(s, r)
	}
	if isConfigurationRecord(r) {
		ch.configurations = append(ch.configurations, r.Zxid)
	}
	if r.Kind == record.Config {
		ch.checkConfigWasRequested(s, r)
	}
	if r.Kind != record.Transaction {
		return
	}
	var txn tree.Transaction
	if err := tree.DecodeTransaction(r.Body(), &txn); err != nil {
		ch.w.fail("server %d logs %s, which cannot be decoded: %v", s.id, r.Zxid, err)
		return
	}
	ch.checkFormatOfRecord(s, r, &txn)
	switch {
	case txn.IsBarrier():
	case txn.Request != 0:
		ch.proposals[r.Zxid] = request{txn.Origin, txn.Request}
		ch.checkNoAbandonedAttach(&txn)
		if txn.Op == tree.OpCreateSession || txn.Op == tree.OpAttachSession {
			ch.needsNoReply[r.Zxid] = true
		}
	case txn.Op == tree.OpCloseSession:
		ch.expiries[r.Zxid] = txn.Session
		ch.w.checkExpiredSessionWasSilent(s, txn.Session)
		ch.checkNoExpiryInMigration(s, txn.Session)
	}
}

// checkBootstrap checks the first record of a new cluster: every voter of the node table must have taken part in the
// bootstrap, so the record must name its data directory.
func (ch *checker) checkBootstrap(s *server, r record.Record) {
	cfg, err := zab.DecodeConfiguration(r.Body())
	if err != nil {
		ch.w.fail("server %d founds a cluster without members: %v (found-together)", s.id, err)
		return
	}
	for _, m := range s.table {
		if member := cfg.Member(m.ID); m.Voter && (member == nil || member.Incarnation == zab.Incarnation{}) {
			ch.w.fail("server %d founds a cluster without voter %d (found-together)", s.id, m.ID)
		}
	}
}

// checkPrimaryIntegrity checks that a leader proposes its first transaction only after it has
// delivered everything that any server delivered from earlier epochs
// (rule deliver-before-proposing).
func (ch *checker) checkPrimaryIntegrity(s *server, e zxid.Epoch) {
	if ch.leaders[e] != s.dataDirIncarnation() {
		return // the leader is the first to log its own proposals
	}
	for earlier, z := range ch.lastApplied {
		if earlier < e && s.core().Delivered() < z {
			ch.w.fail("leader %d of epoch %d proposes before it has delivered %s (deliver-before-proposing)", s.id, e, z)
		}
	}
}

func (ch *checker) onCoreEvent(s *server, e *zab.Event) {
	ch.w.trace("server %d %s, %s %s", s.id, e, e.Zxid, e.Detail)
	ch.w.network.twins.maybeSwitchAddressOnEvent(s, e)
	switch e.Kind {
	case zab.Established:
		ch.checkNewLeader(s, e.Epoch)
	case zab.MembersChanged:
		ch.checkOldQuorumHasConfig(s, e.Zxid)
	case zab.LeadershipOffered:
		if s.id == ch.leaderID {
			ch.successor = e.Server
		}
	default:
	}
}

// checkNewLeader checks a newly established leader. No other server may lead its epoch
// (rule one-leader-per-epoch), and it must have everything that the leaders of earlier epochs
// committed (rule leaders-have-everything).
func (ch *checker) checkNewLeader(s *server, e zxid.Epoch) {
	ch.established++
	ch.establishedAt = ch.w.sched.now
	if other, ok := ch.leaders[e]; ok && other != s.dataDirIncarnation() {
		ch.w.fail("epoch %d has two leaders, with the data directories %.4x and %.4x (one-leader-per-epoch)", e, other, s.dataDirIncarnation())
	}
	ch.leaders[e] = s.dataDirIncarnation()
	if s.id != ch.leaderID {
		if ch.leaderID != 0 && ch.w.servers[ch.leaderID-1].broken {
			ch.leasesEndUntil = ch.w.sched.now + 100_000
		}
		if ch.leaderID != 0 && s.id != ch.successor {
			ch.deposed = append(ch.deposed, ch.leaderID)
		}
		ch.leaderID, ch.successor = s.id, 0
	}
	for earlier, c := range ch.lastCommitted {
		if earlier < e && !ch.contains(s.history.written, c) {
			ch.w.fail("leader %d of epoch %d lacks %s, committed in epoch %d (leaders-have-everything)", s.id, e, c.zxid, earlier)
		}
	}
}

// checkOldQuorumHasConfig checks a configuration that a leader committed: a majority of the previous
// configuration must have it too (rule two-majorities).
func (ch *checker) checkOldQuorumHasConfig(s *server, z zxid.Zxid) {
	if !s.core().IsLeader() || len(s.inForce) < 2 {
		return
	}
	if e, ok := s.history.written.at(z); ok && z > ch.committed.zxid {
		ch.checkQuorumHas(s, s.inForce[0], e)
	}
}

// checkQuorumHas checks that a record is durable on a majority of a configuration's voters (rule majority-commits). A data
// directory that was lost since then counts with its old content.
func (ch *checker) checkQuorumHas(s *server, cfg *zab.Configuration, e entry) {
	have := isQuorum(cfg, func(m *zab.Member) bool {
		durable := ch.archive[m.Incarnation]
		if o := ch.w.machineWith(m); o != nil {
			durable = o.history.durable
		}
		return ch.contains(durable, e)
	})
	if !have {
		ch.w.fail("server %d commits %s, but no quorum of the voters has it (majority-commits)", s.id, e.zxid)
	}
}

// contains reports whether a log contains e. If the log begins with a snapshot that is newer than e, it checks instead
// that both e and that snapshot are in the global order.
func (ch *checker) contains(log entries, e entry) bool {
	if len(log) > 0 && e.zxid < log[0].zxid {
		return ch.order.contains(e) && ch.order.contains(log[0])
	}
	return log.contains(e)
}

// checkStep checks a server after each step of its event loop.
func (ch *checker) checkStep(s *server) {
	core, state := s.core(), s.state.Current()
	if accepted, _ := core.Accepted(); s.history.written.last().zxid.Epoch() > accepted {
		ch.w.fail("server %d has a record of epoch %d but accepted only %d (accept-before-append)",
			s.id, s.history.written.last().zxid.Epoch(), accepted)
	}
	if state.Zxid > ch.committed.zxid {
		ch.w.fail("server %d applied %s, but only %s is committed (apply-what-is-committed)",
			s.id, state.Zxid, ch.committed.zxid)
	}
	if !s.serving() || !core.IsLeader() {
		s.leadsSince = ch.w.sched.now
	}
	ch.pruneHandshakes(s)
	ch.checkLostFileRestored(s)
	ch.checkNoDigestMismatch(s)
	ch.checkWindowAndConfigLimits(s)
	ch.checkCoreInvariants(s)
}

// checkCoreInvariants checks that the internal states of all cores are consistent with each other, and counts the rare situations that s
// has been in.
func (ch *checker) checkCoreInvariants(s *server) {
	ch.cores = ch.cores[:0]
	for _, o := range ch.w.machines() {
		if o.up {
			ch.cores = append(ch.cores, o.core())
		}
	}
	if err := zab.Audit(ch.cores); err != nil {
		ch.w.fail("%v", err)
	}
	if deviations := s.core().Deviations(); deviations != s.deviations {
		ch.reach.Note(s.deviations, deviations)
		s.deviations = deviations
	}
}

// checkIfCommitAdvanced records a server's commit point.
func (ch *checker) checkIfCommitAdvanced(s *server) {
	core := s.core()
	s.inForce = core.InForce()
	if z := core.Committed(); z > ch.committed.zxid {
		ch.checkAndRecordCommit(s, z)
	}
}

// checkAndRecordCommit checks a commit point that is higher than any before (rules majority-commits,
// commit-own-epoch).
func (ch *checker) checkAndRecordCommit(s *server, z zxid.Zxid) {
	e, ok := s.history.written.at(z)
	if !ok {
		ch.w.fail("server %d commits %s, which is not in its log", s.id, z)
		return
	}
	for i, cfg := range s.inForce {
		if i == 1 && s.history.configurations[len(s.history.configurations)-1] > z {
			continue // only records after a configuration need its majority (rule two-majorities)
		}
		ch.checkQuorumHas(s, cfg, e)
	}
	for _, next := range s.history.written.through(z) {
		if next.zxid > ch.committed.zxid {
			ch.order = append(ch.order, next)
			ch.checkOrderedOnce(next.zxid)
			ch.checkClosedBeforeExpiry(next.zxid)
		}
	}
	ch.committed = e
	_, epoch := s.core().Leader()
	if have := ch.lastCommitted[epoch]; z > have.zxid {
		ch.lastCommitted[epoch] = e
	}
}

// checkApplied compares a server's state with that of all servers that have applied the same record:
// the chain hash covers the whole history (rule one-order), the digest the state
// (rule same-record-same-state).
func (ch *checker) checkApplied(s *server, before zxid.Zxid) {
	st := s.state.Current()
	if st.Zxid <= before {
		ch.w.fail("server %d applied %s after %s (apply-what-is-committed)", s.id, st.Zxid, before)
	}
	ch.checkStateMatchesOthers(s, st)
	ch.trackInactivePeriods(s)
}

// checkNoDigestMismatch checks that the servers' own comparison of their trees reports no mismatch. A report would be a
// false alarm, because checkStateMatchesOthers would have found a real difference first.
func (ch *checker) checkNoDigestMismatch(s *server) {
	if m := s.engine.Replica().DigestMismatch(); m != nil && !ch.treeChanged {
		ch.w.fail("server %d raises a false alarm: %s (same-record-same-state)", s.id, m)
	}
}

func (ch *checker) checkStateMatchesOthers(s *server, st *replica.State) {
	if c, ok := ch.chains[st.Zxid]; !ok || c != st.Chain {
		ch.w.fail("server %d has a different history up to %s than other servers (one-order)", s.id, st.Zxid)
	}
	if !ch.order.contains(entry{st.Zxid, st.Chain}) {
		ch.w.fail("server %d has applied %s, which is not committed (apply-what-is-committed)", s.id, st.Zxid)
	}
	ch.checkFormatOfState(s, st)
	d := st.Tree.Digest()
	if have, ok := ch.digests[st.Zxid]; ok && have != d {
		ch.w.fail("server %d has a different state at %s than other servers (same-record-same-state)", s.id, st.Zxid)
	}
	ch.digests[st.Zxid] = d
	ch.lastApplied[st.Zxid.Epoch()] = max(ch.lastApplied[st.Zxid.Epoch()], st.Zxid)
}

// archiveLog saves the log of a data directory that is lost.
func (ch *checker) archiveLog(s *server) {
	if id := s.dataDirIncarnation(); id != [16]byte{} {
		ch.archive[id] = slices.Clone(s.history.durable)
	}
	s.history = diskHistory{}
}

func (ch *checker) checkInstalledSnapshot(s *server) {
	ch.snapshots++
	ch.checkStateMatchesOthers(s, s.state.Current())
	if s.state.Mode() == state.ReadWrite || s.hasClients() {
		ch.w.fail("server %d still serves clients of the state that a snapshot replaced (clients-see-every-change)", s.id)
	}
}
