package zab

import (
	"fmt"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/internal/reuse"
	"github.com/zabkeeper/zabkeeper/zab/record"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// followership is the state of a follower, from Follow until it looks for a leader again. It has three
// lifetimes, one inside the other: the leader, the link to it (attachment), and the leader's latest offer
// of an epoch on that link (offer). Each value is replaced as a whole when its lifetime ends, so nothing
// that was true of one attempt can be taken for true of the next.
type followership struct {
	attachment

	patience    clock.Millis // the leader counts as lost after this long without a message
	lastContact clock.Millis // when its last message arrived, on any link
	alive       clock.Millis // its last heartbeat that counted
	connected   bool         // a link to it has been up, and it has neither denied that it leads nor misbehaved
	askAgain    clock.Millis // until then, it may not know yet that it leads
	redialAt    clock.Millis // when to dial again if there is no link; 0 for never

	adoptsNothing bool      // it has said that it obeys rule renewal-adopts-nothing
	leaderCommit  zxid.Zxid // its commit point as of its last ping; only for measuring lag
	lag           lag       // behind leaderCommit
	lagging       bool      // this server serves no clients until it has caught up
}

// attachment is what a follower knows through one link to its leader. The zero value means that there is
// no link. A renewal of the epoch keeps the link, and so the follower keeps its clients.
type attachment struct {
	offer

	link       *link
	progressAt clock.Millis // when synchronization last advanced
	upToDate   bool         // the leader has sent up_to_date, and no snapshot since
	serveFrom  zxid.Zxid    // what the latest such message named: the record to apply before it begins to serve
	serving    bool         // it is up to date, and does not lag; it began to serve when it had delivered serveFrom
}

// offer is a follower's state under one new_epoch message. After every such message the leader may adopt
// another history, so whatever the follower knew about the leader's log ends with the offer.
type offer struct {
	seq         uint64 // of the message; the answer repeats it
	vote        bool   // this server has promised the epoch to this leader, and not to another
	answerAfter uint64 // the persist operation that the answer waits for

	// aligned says that this log is a prefix of the log with which the leader leads this epoch. Only what the
	// leader has sent shows that: a proposal that continues this log, or a snapshot.
	aligned      bool
	acknowledged zxid.Zxid // the last record that this server has reported as durable
}

// linkToLeader introduces this server on a link that it dialled.
func (c *Core) linkToLeader(l *link) {
	if l.peer != c.leader { // it may believe that this server leads, and would dial again until its patience ends
		c.send(l.id, Message{Kind: Goodbye})
	}
	if l.peer != c.leader || c.follow.link != nil {
		c.closeLink(l.id)
		return
	}
	// An open connection does not prove that there is a leader; only its messages do.
	c.follow.attachment = attachment{link: l, progressAt: c.now}
	c.follow.connected = true
	c.ready.Dial = 0 // another link would replace this one, whose end would cause the next dial
	c.sendInfo(l)
}

func (c *Core) sendInfo(l *link) {
	m := Message{Kind: FollowerInfo, Accepted: c.accepted, Zxid: c.durable, Blank: c.Blank(), Table: c.opt.TableHash,
		ConfigZxid: c.members.committed.at}
	c.send(l.id, m)
}

// DialFailed reports that the leader's port could not be reached. refused means that the host
// answered but the process does not run: then this server abandons the leader at once
// (rule leader-lives-by-its-word). After any other failure it dials again.
func (c *Core) DialFailed(id zxid.ServerID, refused bool) {
	if c.role != Following || id != c.leader || c.follow.link != nil {
		return
	}
	if refused && (c.follow.connected || c.now-c.follow.lastContact > c.opt.Timing.Ping) {
		c.becomeLooking(fmt.Sprintf("server %d refused the connection", id))
		return
	}
	c.follow.redialAt = c.now + max(1, c.opt.Timing.Ping/5)
}

// redial connects to the leader again, whose process may still run. Messages in flight were lost
// with the link, so this server stops serving clients until it is synchronized again.
func (c *Core) redial() {
	c.follow.attachment = attachment{}
	c.enter(Discovery)
	c.ready.Dial = c.leader
}

func (c *Core) tickFollower() {
	c.checkLeader()
	if c.role != Following {
		return
	}
	c.checkLag()
	if at := c.follow.redialAt; at != 0 && c.now >= at && c.follow.link == nil {
		c.follow.redialAt = 0
		c.ready.Dial = c.leader
	}
}

func (c *Core) stepFollower(l *link, m *Message) {
	switch m.Kind {
	case AskInfo:
		c.sendInfo(l)
	case NewEpoch:
		c.onNewEpoch(l, m)
	case HistoryPull:
		c.donate(l, m)
	case Acknowledge:
		l.acked(m.Zxid)
		l.leaderHas = m.Zxid
		c.commitInPair()
	case Truncate:
		if m.Epoch == c.epoch && c.epoch != 0 {
			c.enter(Synchronization)
			if !c.truncateTo(m.Zxid) {
				c.distrust(l, lacksCommitted(m.Zxid))
			}
		}
	case Proposal:
		c.onProposal(l, m)
	case Commit:
		c.learnCommit(l, m.Zxid)
	case UpToDate:
		if c.epoch == 0 {
			return
		}
		c.follow.upToDate, c.follow.serveFrom = true, m.Zxid
		c.follow.adoptsNothing = m.AdoptsNothing
		c.enter(Broadcast)
		c.learnCommit(l, m.Zxid)
		c.checkServing()
	case Ping:
		c.send(l.id, Message{Kind: Pong, Seq: m.Seq, Time: m.Time, Zxid: c.durable})
		c.follow.leaderCommit = m.Commit
		// A ping may have overtaken the offer of its epoch, and then speaks of a log that this server does not know.
		if m.Epoch == c.epoch {
			c.learnCommit(l, m.Commit)
		}
	case ReadGrant:
		c.ready.Grants = append(c.ready.Grants, Grant{Round: m.Seq, Zxid: m.Zxid})
	case Goodbye:
		if c.epoch == 0 && c.now < c.follow.askAgain {
			c.closeLink(l.id)
			c.follow.attachment = attachment{}
			c.follow.redialAt = c.now + max(1, c.opt.Timing.Ping/5)
			return
		}
		if c.epoch == 0 {
			c.follow.connected = false // it never led: report that to the election
		}
		c.becomeLooking(fmt.Sprintf("server %d does not lead", l.peer))
	case HandOver:
		c.onHandOver(m)
	case FollowerInfo, AckEpoch, NackEpoch, Pong, ReadRequest, Arriving, PassThrough:
	}
}

// onNewEpoch promises an epoch to one leader (rule one-promise-per-epoch). It answers when the
// promise and every earlier record are on disk (rule durable-before-heard). The leader decides
// whether the vote counts, since it knows whose data directory the configuration names.
func (c *Core) onNewEpoch(l *link, m *Message) {
	if m.Epoch < c.accepted {
		c.send(l.id, Message{Kind: NackEpoch, Accepted: c.accepted})
		return
	}
	c.epoch = m.Epoch
	c.follow.offer = offer{seq: m.Seq}
	l.exchange = exchange{}
	c.follow.vote = m.Epoch > c.accepted || c.promisedTo == l.peer
	if m.Epoch > c.accepted {
		c.accepted, c.promisedTo = m.Epoch, l.peer
		c.addPersist(PersistOp{Kind: PersistPromise, Epoch: m.Epoch, To: l.peer, Link: l.id})
	} else {
		c.addPersist(PersistOp{Kind: PersistBarrier, Epoch: m.Epoch, Link: l.id})
	}
	c.follow.answerAfter = c.persist.next
}

func (c *Core) answerEpoch(l *link) {
	m := Message{Kind: AckEpoch, Epoch: c.epoch, Seq: c.follow.seq, Vote: c.follow.vote, Zxid: c.last,
		Spans: slices.Clone(c.spans), Base: c.base,
		ConfigZxid: c.members.committed.at}
	if cfg := c.members.committed.c; cfg != nil {
		m.Config = AppendConfiguration(nil, cfg)
	}
	c.send(l.id, m)
}

// learnFrom adopts the committed configuration in m if it is newer than the known one
// (rule members-in-force).
func (c *Core) learnFrom(m *Message) bool {
	if m.ConfigZxid <= c.members.committed.at || len(m.Config) == 0 {
		return false
	}
	cfg, err := DecodeConfiguration(m.Config)
	if err != nil || c.foreign(cfg) {
		return false
	}
	c.members.learn(configAt{m.ConfigZxid, cfg})
	return true
}

func (c *Core) onProposal(l *link, m *Message) {
	if m.Epoch != c.epoch || c.epoch == 0 {
		return
	}
	if c.phase == Discovery {
		c.enter(Synchronization)
	}
	if !c.appendProposal(m, zxid.New(c.epoch, zxid.CounterMax)) {
		what := fmt.Sprintf("sent records after %s, but the log ends at %s", m.Prev, c.last)
		if m.Prev == c.last { // the chains differ
			what = fmt.Sprintf("lacks transactions that were committed, and has others with their zxids up to %s, %s", c.last, copyAdvice)
		}
		c.distrust(l, what)
		return
	}
	if !c.follow.aligned {
		c.follow.aligned = true
		c.acknowledge()
	}
	c.learnCommit(l, m.Commit)
}

// appendProposal appends the records of m if they continue this log and none is above limit. So a
// faulty connection or server can bring neither a gap nor another history into a log.
func (c *Core) appendProposal(m *Message, limit zxid.Zxid) bool {
	if m.Prev != c.last {
		return false
	}
	for _, run := range m.Runs {
		var err error
		if c.decoded, err = record.DecodeAll(run, reuse.Emptied(c.decoded)); err != nil {
			return false
		}
		for _, r := range c.decoded {
			if !r.Zxid.Follows(c.last) || r.Zxid > limit ||
				r.Chain != record.NextChain(c.lastChain, r.Zxid, r.Kind, r.Body()) || !c.acceptable(r) {
				return false
			}
			c.appendRecord(r)
		}
	}
	return true
}

// acceptable reports whether the configuration in r, if any, decodes and belongs to this server's cluster.
func (c *Core) acceptable(r record.Record) bool {
	if r.Kind == record.Transaction || len(r.Body()) == 0 {
		return true
	}
	cfg, err := DecodeConfiguration(r.Body())
	return err == nil && !c.foreign(cfg)
}

// foreign reports whether cfg belongs to another cluster than this server does.
func (c *Core) foreign(cfg *Configuration) bool {
	own := c.members.newest()
	return own != nil && own.Cluster != cfg.Cluster
}

// learnCommit adopts the leader's commit point z, up to the end of this log
// (rule commit-needs-a-shared-log). It ignores z until this log is known to be a prefix of the leader's.
func (c *Core) learnCommit(l *link, z zxid.Zxid) {
	if !c.follow.aligned {
		return
	}
	if z = min(z, c.last); z <= c.committed {
		return
	}
	if _, ok := c.tail.at(z); !ok {
		c.distrust(l, fmt.Sprintf("commits %s, which is not in the log", z))
		return
	}
	c.setCommitted(z)
	c.deliver()
}

// acknowledge tells the leader what is durable, once per sync (rule cumulative-acknowledgements).
func (c *Core) acknowledge() {
	l := c.follow.link
	if l == nil || !c.follow.aligned || c.durable <= c.follow.acknowledged {
		return
	}
	if c.backlogFull() {
		return // SetBacklog acknowledges when there is room again
	}
	c.follow.acknowledged = c.durable
	c.send(l.id, Message{Kind: Acknowledge, Epoch: c.epoch, Zxid: c.durable})
}

// lacksCommitted describes a server that would have this one remove committed transactions. This happens only if disks were
// restored from copies of different times.
func lacksCommitted(after zxid.Zxid) string {
	return fmt.Sprintf("lacks transactions after %s that were committed, %s", after, copyAdvice)
}

const copyAdvice = "so an older copy of its data was restored; to keep them, give this server's data directory to " +
	"'zabkeeper backup restore', otherwise empty it"

// distrust abandons a leader that sent an invalid message. The election tries other servers first.
func (c *Core) distrust(l *link, what string) {
	c.follow.connected = false
	c.becomeLooking(fmt.Sprintf("server %d %s", l.peer, what))
}
