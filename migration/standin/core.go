package standin

import (
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab"
	"github.com/zabkeeper/zabkeeper/zab/quorum"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// Options do not change while a Core runs.
type Options struct {
	Self zxid.ServerID
	// Members are the members of the ensemble. They come from the node table, and Table is the hash of that table.
	Members []zab.Member
	Table   uint64
	Numbering
	// Incarnation is that of the data directory that this server will have in the new cluster.
	Incarnation zab.Incarnation
	Cluster     [16]byte // the id of the new cluster, if this server bootstraps it
	// Settle is how long a majority waits for the other voters, so that they too become founders: members with a vote
	// from the bootstrap on.
	Settle clock.Millis
	// Patience is how long a leader that has a majority waits for followers that are still copying its history, so that
	// they too become founders.
	Patience clock.Millis
}

// Role is what a stand-in does.
type Role uint8

// The roles.
const (
	Looking Role = iota
	Following
	Leading
	Ended   // it has left the ensemble
	Lending // it leads only to pass its history on to ZooKeepers; see lender.go
)

// Step is how far a server has got with the leader of an epoch.
type Step uint8

// The steps; see the package comment.
const (
	Begun Step = iota
	Promised
	Accepted
	Founded
	Committed
)

// Status is what a stand-in tells the other stand-ins. It reports only what is already on that server's disk.
type Status struct {
	Role        Role
	Leader      zxid.ServerID // the leader that it follows
	Epoch       zxid.Epoch    // that leader's epoch, or its own if it leads
	Step        Step
	Disk        Disk
	Incarnation zab.Incarnation
	// Behind says that it follows a ZooKeeper and is not up to date yet.
	Behind bool `json:",omitempty"`
	// Obstacle says why it could not start without ZooKeeper; "" if it could.
	Obstacle string `json:",omitempty"`
}

// Work is one piece of disk work.
type Work struct {
	// Copy is the server whose history replaces this one's before anything else; 0 for none.
	Copy zxid.ServerID
	// Disk is what the disk has afterwards: the files acceptedEpoch and currentEpoch, written in this order.
	Disk Disk
	// Snapshot says that the tree from the last Snapshot packet replaces the history. Earlier logs stay until that tree
	// is on disk.
	Snapshot bool
	// Truncate says that the transactions after Disk.Last are removed, together with any snapshot that may contain
	// them.
	Truncate bool
	// Append are transactions for ZooKeeper's log.
	Append []Transaction
	// Committed is the last transaction that was certainly committed when this work began. A leader may still remove later ones.
	Committed zxid.Zxid
	// Joined says that this server joins a cluster that other servers have bootstrapped (Disk.JoinedFile).
	Joined bool

	step    Step     // the step that this server has reached once the work is done
	attempt uint64   // identifies the connection to the ZooKeeper that asked for it
	answers []Packet // sent to that ZooKeeper when the work is done
}

// Core is one stand-in.
type Core struct {
	options        Options
	now            clock.Millis
	self           Status
	peers          map[zxid.ServerID]*Status // the statuses of the connected stand-ins
	work           []Work
	waitingSince   clock.Millis // when this server began to wait for the others; 0 if it does not wait
	joined         bool         // see Joined
	workInProgress bool         // the caller is carrying out the first piece of work
	// outdated says that the ensemble's members differ from those in Options.
	outdated bool

	// These fields are for the time in which some servers still run ZooKeeper.
	votes        map[zxid.ServerID]receivedVote // received since this server began to look for a leader
	ranZooKeeper map[zxid.ServerID]bool         // the servers that have voted as ZooKeepers; true while they are connected
	lookingSince clock.Millis                   // when this server began to look for a leader
	vote         Vote
	votedAt      clock.Millis
	link         *link      // nil if this server joins or follows no ZooKeeper
	attempts     uint64     // connections to ZooKeepers so far; see Target
	missingEpoch zxid.Epoch // the epoch whose leader has to send a copy
	outbox       []Packet   // see Packets
	backlog      int        // see Backlog

	committed zxid.Zxid // see Work.Committed
	loan      *loan     // nil unless it is Lending
	sends     []Send    // see Sends
}

// New returns the Core of a server that has started with this disk.
func New(o Options, d Disk) *Core {
	c := &Core{
		options:      o,
		self:         Status{Disk: d, Incarnation: o.Incarnation},
		peers:        make(map[zxid.ServerID]*Status),
		votes:        make(map[zxid.ServerID]receivedVote),
		ranZooKeeper: make(map[zxid.ServerID]bool),
	}
	c.vote = c.question()
	return c
}

// Status returns what to tell the other stand-ins: after each change, and regularly.
func (c *Core) Status() Status {
	s := c.self
	// While this server follows a ZooKeeper, leave out its position. That changes with each write, and the other
	// stand-ins need it only after this server has stopped following.
	if s.Role == Following && c.link != nil {
		s.Disk.Last, s.Disk.Digest, s.Behind = 0, 0, c.Leader() == 0
	}
	return s
}

// Work returns the next piece of disk work, or nil. The caller reports the result with Done or Failed.
func (c *Core) Work() *Work {
	if len(c.work) == 0 {
		return nil
	}
	// Do not change a piece of work that is in progress, because the caller is already reading it.
	if !c.workInProgress {
		c.workInProgress, c.work[0].Committed = true, c.committed
	}
	return &c.work[0]
}

// Joined reports whether a server that has Ended joins, with a new data directory, a cluster that others have
// bootstrapped. Otherwise the server took part in the bootstrap, and its disk has the bootstrap record (Founding).
func (c *Core) Joined() bool { return c.joined }

// Hear handles the status of another stand-in. The statuses of one server must arrive in order. Hear ignores an invalid
// status.
func (c *Core) Hear(from zxid.ServerID, s *Status) {
	if f := s.Disk.Founding; f != nil && !f.valid() {
		return
	}
	c.peers[from] = s
	c.act()
}

// Lost reports that the connection to another stand-in has ended.
func (c *Core) Lost(id zxid.ServerID) {
	delete(c.peers, id)
	c.act()
}

// Tick advances the clock.
func (c *Core) Tick(now clock.Millis) {
	// This is the first tick. The time that the server has spent reading its data does not count as looking for a
	// leader.
	if c.now == 0 {
		c.lookingSince = now
	}
	c.now = now
	c.act()
}

// Done reports that a piece of work is on disk. The argument is the digest of the tree after all transactions of the
// log.
func (c *Core) Done(digest uint64) {
	w := c.work[0]
	c.work, c.workInProgress = c.work[1:], false
	for _, t := range w.Append {
		c.backlog -= len(t.Data)
	}
	if c.openLink(w.attempt) != nil {
		c.outbox = append(c.outbox, w.answers...)
	}
	c.self.Disk, c.self.Disk.Digest = w.Disk, digest
	c.self.Step = max(c.self.Step, w.step)
	c.Obstacle(c.self.Obstacle)
	if w.Joined {
		c.joined, c.self.Role = true, Ended
	}
	c.act()
}

// Missing reports that a Truncate has changed nothing, because the log lacks the transaction at which it should be cut.
// This server then asks the leader for a copy.
func (c *Core) Missing() {
	epoch := c.self.Epoch
	c.becomeLooking()
	c.missingEpoch = epoch
	c.act()
}

// Failed reports that the history of another server could not be copied, or that a piece of work was not begun because
// of an Obstacle. The arguments describe this server's history as it is now, which may include a part of the history
// that it was copying.
func (c *Core) Failed(last zxid.Zxid, digest uint64) {
	c.self.Disk.Last, c.self.Disk.Digest = last, digest
	c.becomeLooking()
	c.act()
}

// detectBootstrappedCluster looks for a stand-in that has already left for the new cluster. If there is one, this
// server leaves too.
func (c *Core) detectBootstrappedCluster() {
	for _, m := range c.options.Members {
		if s := c.peers[m.ID]; s != nil && s.Role == Ended && s.Disk.Founding != nil {
			c.Exists(s.Disk.Founding.Cluster())
			return
		}
	}
}

// Exists reports that another server belongs to a cluster. If this server helped to bootstrap that cluster, it
// continues with its own history. Otherwise it joins the cluster.
func (c *Core) Exists(cluster [16]byte) {
	if len(c.work) > 0 || c.self.Role == Ended {
		return
	}
	if f := c.self.Disk.Founding; f != nil && f.Cluster() == cluster {
		c.self.Role = Ended
		return
	}
	c.becomeLooking()
	next := c.self.Disk
	next.Founding = nil
	c.queueWork(Work{Disk: next, Joined: true})
}

// Outdated says whether the ensemble's members now differ from those in Options. If so, this server still follows a
// ZooKeeper that leads, because that ZooKeeper counts the majority. But it neither lends its history nor takes part in
// a bootstrap, because a majority of its outdated members may not be a real majority (rule count-current-members).
func (c *Core) Outdated(outdated bool) { c.outdated = outdated }

// queueWork queues disk work. Status shows it only when it is done.
func (c *Core) queueWork(w Work) { c.work = append(c.work, w) }

// act takes the next step, if the statuses of all servers allow one.
func (c *Core) act() {
	if len(c.work) > 0 || c.self.Role == Ended {
		return
	}
	switch c.self.Role {
	case Looking:
		c.detectBootstrappedCluster()
		if len(c.work) == 0 && c.self.Role == Looking && !c.maybePromise() {
			if c.seekZooKeeperLeader() {
				c.waitingSince = 0
			} else {
				c.maybeLead()
			}
		}
	case Following:
		switch {
		case c.link == nil:
			c.follow()
		case c.link.endedAt != 0:
			c.becomeLooking()
		default:
			c.maybePromise() // if stand-ins are bootstrapping, a majority has left this ZooKeeper
		}
	case Leading:
		// Keep leading, unless this server can still promise to follow a leader of a later epoch, and finds one.
		if c.self.Step == Committed || !c.maybePromise() {
			c.lead()
		}
	case Lending:
		if !c.maybePromise() {
			c.lend()
		}
	case Ended:
	}
}

// becomeLooking drops the current role, its connections and its queued work, and starts to look for a leader.
func (c *Core) becomeLooking() {
	c.self.Role, c.self.Leader, c.self.Epoch, c.self.Step = Looking, 0, 0, Begun
	c.waitingSince, c.work, c.workInProgress, c.backlog = 0, nil, false, 0
	c.lookingSince, c.link, c.outbox, c.vote = c.now, nil, nil, c.question()
	clear(c.votes)
	if c.loan != nil {
		for _, b := range c.loan.borrowers {
			c.sends = append(c.sends, Send{Link: b.link, Close: true})
		}
		c.loan = nil
	}
}

// quorum reports whether the voters that satisfy the given predicate are a majority. The predicate gets a nil Status
// for a voter that is not a connected stand-in.
func (c *Core) quorum(has func(zxid.ServerID, *Status) bool) bool {
	var count quorum.Count
	for _, m := range c.options.Members {
		if m.Voter {
			count.Add(m.Vote, has(m.ID, c.statusOf(m.ID)))
		}
	}
	return count.Quorum()
}

// maybePromise follows a leading stand-in if its epoch is above all that this server has promised, and reports whether it has
// found one (rule keep-promises-of-zookeeper).
func (c *Core) maybePromise() bool {
	if c.outdated || c.self.Obstacle != "" {
		return false
	}
	for _, m := range c.options.Members {
		s := c.peers[m.ID]
		if s == nil || s.Role != Leading || s.Epoch <= c.self.Disk.Accepted {
			continue
		}
		c.becomeLooking()
		c.self.Role, c.self.Leader, c.self.Epoch = Following, m.ID, s.Epoch
		promised := c.self.Disk
		promised.Accepted = s.Epoch
		c.queueWork(Work{Disk: promised, step: Promised})
		return true
	}
	return false
}

// maybeLead begins to lead if a majority of the voters are looking for a leader, and this one has the newest history
// (rule newest-history-founds).
func (c *Core) maybeLead() {
	newest, highest := c.options.Self, max(c.self.Disk.Accepted, c.self.Disk.Last.Epoch())
	best := &c.self
	majority := c.quorum(func(id zxid.ServerID, s *Status) bool {
		if !isLooking(id, s) {
			return false
		}
		highest = max(highest, s.Disk.Accepted, s.Disk.Last.Epoch())
		if s.Disk.newer(&best.Disk) || !best.Disk.newer(&s.Disk) && id > newest {
			newest, best = id, s
		}
		return true
	})
	if !majority {
		c.waitingSince = 0
		return
	}
	if c.waitingSince == 0 {
		c.waitingSince = c.now
	}
	hasWaited := c.now-c.waitingSince >= c.founderWait()
	mayLead := newest == c.options.Self && c.isVoter(c.options.Self) && c.self.Obstacle == ""
	if !hasWaited || !mayLead || highest >= zxid.EpochMax {
		return
	}
	c.becomeLooking()
	c.self.Role, c.self.Leader, c.self.Epoch = Leading, c.options.Self, highest+1
	promised := c.self.Disk
	promised.Accepted = highest + 1
	c.queueWork(Work{Disk: promised, step: Promised})
}

// founderWait returns how long to wait for more voters that could take part in the bootstrap. A voter that is known to
// run ZooKeeper gets only a moment, in which it can say that it leads.
func (c *Core) founderWait() (wait clock.Millis) {
	for _, m := range c.options.Members {
		s := c.peers[m.ID]
		switch {
		case m.ID == c.options.Self || !m.Voter || s != nil && s.Role == Looking:
		default:
			if _, ranZooKeeper := c.ranZooKeeper[m.ID]; !ranZooKeeper || s != nil {
				return c.options.Settle
			}
			wait = max(wait, replyTimeout)
		}
	}
	return wait
}

func (c *Core) isVoter(id zxid.ServerID) bool {
	return slices.ContainsFunc(c.options.Members, func(m zab.Member) bool { return m.ID == id && m.Voter })
}

// follow does what the leader's status asks for (rules history-before-epoch, repeat-or-undo-a-founding).
func (c *Core) follow() {
	leader := c.peers[c.self.Leader]
	if leader == nil || leader.Role != Leading && leader.Role != Ended || leader.Epoch != c.self.Epoch {
		c.becomeLooking()
		return
	}
	next := c.self.Disk
	switch {
	case c.self.Step == Promised && leader.Step >= Accepted:
		// Logs alone do not show every difference
		// (design note "A server continues with the files of ZooKeeper").
		if next.Last != leader.Disk.Last || next.Digest != leader.Disk.Digest {
			next.Last, next.Digest = leader.Disk.Last, leader.Disk.Digest
			c.queueWork(Work{Copy: c.self.Leader, Disk: next})
		}
		next.Current, next.Founding = leader.Epoch, leader.Disk.Founding // also undoes a bootstrap that did not succeed
		c.queueWork(Work{Disk: next, step: Accepted})
	case c.self.Step == Accepted && leader.Step >= Founded:
		next.Founding = leader.Disk.Founding
		c.queueWork(Work{Disk: next, step: Founded})
	case c.self.Step == Founded && leader.Step == Committed:
		c.self.Role = Ended
	}
}

// lead takes each step of the bootstrap once a majority has taken the step before.
func (c *Core) lead() {
	majority, behind := c.majorityFollows()
	if c.waitingSince == 0 {
		c.waitingSince = c.now
	}
	if c.self.Step == Committed {
		// Wait only a limited time for the followers that lag. They will learn of the bootstrap from the new cluster.
		if behind == 0 || c.now-c.waitingSince > c.options.Settle {
			c.self.Role = Ended
		}
		return
	}
	if !majority {
		if behind == 0 && c.now-c.waitingSince > c.options.Settle {
			// Start over, because servers that were disconnected can make their promise only in a new epoch.
			c.becomeLooking()
		}
		return
	}
	next := c.self.Disk
	switch c.self.Step {
	case Promised:
		if c.lags() {
			c.becomeLooking() // let the server with the newest history lead
			return
		}
		next.Current = c.self.Epoch
		c.queueWork(Work{Disk: next, step: Accepted})
	case Accepted:
		if next.Founding == nil && behind > 0 && c.now-c.waitingSince < c.options.Patience {
			return // wait for the followers that are copying the history, so that they become founders
		}
		if next.Founding == nil {
			next.Founding = c.bootstrapRecord()
		}
		c.queueWork(Work{Disk: next, step: Founded})
	case Founded:
		c.self.Step = Committed
	default:
	}
	c.waitingSince = 0
}

// follows reports whether a server follows this one.
func (c *Core) follows(s *Status) bool {
	return s.Role == Following && s.Leader == c.options.Self && s.Epoch == c.self.Epoch
}

// majorityFollows reports whether a majority, including this server, has reached this server's step, and how many
// followers have not. At the step Founded, only the servers that the bootstrap record names (the founders) count: the
// cluster exists once a majority has the record (rule founders-have-the-history).
func (c *Core) majorityFollows() (majority bool, behind int) {
	counts := func(zxid.ServerID) bool { return true }
	if c.self.Step == Founded {
		counts = c.self.Disk.Founding.isFounder
	}
	majority = c.quorum(func(id zxid.ServerID, s *Status) bool {
		if id == c.options.Self {
			return counts(id)
		}
		if s == nil || !c.follows(s) {
			return false
		}
		if s.Step < c.self.Step || c.self.Step == Committed {
			behind++
		}
		return c.follows(s) && s.Step >= c.self.Step && counts(id)
	})
	return majority, behind
}

// lags reports whether a voter's history was newer than this server's when that voter promised. It ignores observers,
// because an observer can have an epoch that no voter has.
func (c *Core) lags() bool {
	for id, s := range c.peers {
		if c.isVoter(id) && c.follows(s) && s.Step == Promised && s.Disk.newer(&c.self.Disk) {
			return true
		}
	}
	return false
}

// bootstrapRecord returns the record with which the cluster begins. It lists the members, and the data directories of
// the members that have the whole history.
func (c *Core) bootstrapRecord() *Founding {
	cfg := zab.Configuration{Cluster: c.options.Cluster, Members: slices.Clone(c.options.Members), Table: c.options.Table}
	for i := range cfg.Members {
		m := &cfg.Members[i]
		m.Incarnation = zab.Incarnation{}
		s := c.peers[m.ID]
		if m.ID == c.options.Self {
			m.Incarnation = c.options.Incarnation
		} else if s != nil && c.follows(s) && s.Step >= Accepted {
			m.Incarnation = s.Incarnation
		}
	}
	return &Founding{Epoch: c.self.Epoch, Config: zab.AppendConfiguration(nil, &cfg)}
}
