package standin

import (
	"encoding/binary"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

type (
	// Packet is what servers send each other on the quorum port.
	Packet = zookeeper.Packet
	// PacketKind has ZooKeeper's numbers.
	PacketKind = zookeeper.PacketKind
	// VoteState has ZooKeeper's numbers.
	VoteState = zookeeper.VoteState
)

// The kinds that a follower or observer needs.
const (
	Proposal          = zookeeper.Proposal
	Acknowledge       = zookeeper.Acknowledge
	Commit            = zookeeper.Commit
	Ping              = zookeeper.Ping
	Inform            = zookeeper.Inform
	NewLeader         = zookeeper.NewLeader
	FollowerInfo      = zookeeper.FollowerInfo
	UpToDate          = zookeeper.UpToDate
	Diff              = zookeeper.Diff
	Truncate          = zookeeper.Truncate
	Snapshot          = zookeeper.Snapshot
	ObserverInfo      = zookeeper.ObserverInfo
	LeaderInfo        = zookeeper.LeaderInfo
	AckEpoch          = zookeeper.AckEpoch
	InformAndActivate = zookeeper.InformAndActivate
)

// Transaction is a transaction in the encoding of ZooKeeper's proposals and logs.
type Transaction struct {
	Zxid zxid.Zxid
	Data []byte
}

// Target is the ZooKeeper to whose quorum port the caller should be connected. A new Attempt means a new connection.
type Target struct {
	Server  zxid.ServerID // 0 for none
	Attempt uint64
}

// link is the connection to a ZooKeeper that leads, or has been elected.
type link struct {
	Target
	vote         Vote         // the vote with which it was elected
	endedAt      clock.Millis // when the connection ended; 0 while it is open
	epoch        zxid.Epoch   // the epoch that it has offered; 0 before that
	joined       bool         // it has sent NewLeader, and expects acknowledgements from now on
	deferredAcks []Packet     // acknowledgements of uncommitted proposals, held back until NewLeader arrives
	ready        bool         // this server is up to date
}

// Target returns the connection that the caller should have open.
func (c *Core) Target() Target {
	if c.link == nil || c.link.endedAt != 0 {
		return Target{}
	}
	return c.link.Target
}

// Leader returns the ZooKeeper that can serve this server's clients, because it leads; 0 if this server follows none.
func (c *Core) Leader() zxid.ServerID {
	if c.link == nil || !c.link.ready || c.link.endedAt != 0 || c.peers[c.link.Server] != nil {
		return 0
	}
	return c.link.Server
}

// Packets returns the packets to send to the Target now, and empties the queue.
func (c *Core) Packets() []Packet {
	out := c.outbox
	c.outbox = nil
	return out
}

// Backlog returns the number of bytes that have been proposed and are not on disk yet.
func (c *Core) Backlog() int { return c.backlog }

// connect opens a connection to the ZooKeeper of a vote, if there is none.
func (c *Core) connect(v Vote) {
	if l := c.link; l != nil && l.Server == v.Leader && (l.endedAt == 0 || c.now-l.endedAt < retryAfter) {
		return
	}
	c.attempts++
	c.link, c.outbox = &link{Target: Target{v.Leader, c.attempts}, vote: v}, nil
}

// openLink returns the connection of this attempt, or nil if that has ended or was replaced.
func (c *Core) openLink(attempt uint64) *link {
	if c.link == nil || c.link.Attempt != attempt || c.link.endedAt != 0 {
		return nil
	}
	return c.link
}

// Connected reports that the connection is open.
func (c *Core) Connected(attempt uint64) {
	if c.openLink(attempt) == nil {
		return
	}
	hello := zookeeper.LearnerInfo(c.options.Theirs(c.options.Self))
	kind := FollowerInfo
	if !c.isVoter(c.options.Self) {
		kind = ObserverInfo
	}
	c.send(Packet{Kind: kind, Zxid: int64(zxid.New(c.self.Disk.Accepted, 0)), Data: hello})
}

// Disconnected reports that the connection has ended, or could not be opened.
func (c *Core) Disconnected(attempt uint64) {
	if l := c.openLink(attempt); l != nil {
		c.hangUp()
		c.act()
	}
}

func (c *Core) hangUp() { c.link.endedAt, c.outbox = max(c.now, 1), nil }

func (c *Core) send(p Packet) { c.outbox = append(c.outbox, p) }

// Receive handles a packet of the ZooKeeper that this server joins or follows.
func (c *Core) Receive(attempt uint64, p Packet) {
	l := c.openLink(attempt)
	if l == nil {
		return
	}
	if p.Kind == LeaderInfo && l.epoch == 0 {
		c.onEpochOffer(zxid.Epoch(uint64(p.Zxid) >> 32))
	} else if l.epoch != 0 && !c.handle(l, &p) {
		c.hangUp()
	}
	c.act()
}

// onEpochOffer promises a new epoch to a ZooKeeper. If this server may already have promised the same epoch to another
// leader, it still follows, but tells the ZooKeeper not to count its promise (rule keep-promises-of-zookeeper).
func (c *Core) onEpochOffer(epoch zxid.Epoch) {
	planned := c.plannedDisk()
	if epoch < planned.Accepted || c.self.Role != Looking || len(c.work) > 0 {
		c.hangUp()
		// Postpone the next connection. If that leader has no majority without this server, it will give up in the
		// meantime.
		c.link.endedAt += voteTTL
		return
	}
	current, last := planned.end()
	answer := Packet{Kind: AckEpoch, Zxid: int64(last), Data: binary.BigEndian.AppendUint32(nil, uint32(current))}
	if epoch == planned.Accepted {
		answer.Data = binary.BigEndian.AppendUint32(nil, ^uint32(0))
	}
	if epoch == c.missingEpoch {
		answer.Zxid = 0
	}
	c.link.epoch = epoch
	c.self.Role, c.self.Leader, c.self.Epoch = Following, c.link.Server, epoch
	planned.Accepted = epoch
	c.reply(Work{Disk: planned}, answer)
}

// handle handles the packets that follow the leader's offer of an epoch. It returns false if this server should leave
// the leader.
func (c *Core) handle(leader *link, packet *Packet) bool {
	planned := c.plannedDisk()
	answer := Packet{Kind: Acknowledge, Zxid: packet.Zxid}
	switch packet.Kind {
	case Ping:
		c.send(Packet{Kind: Ping, Zxid: packet.Zxid, Data: []byte{}})
	case Diff:
		// A Diff is not enough if this server has a bootstrap record, which ZooKeepers lack and which must therefore be
		// removed. Nor is it enough if this server needs a copy.
		return planned.Founding == nil && leader.epoch != c.missingEpoch
	case Truncate, Snapshot:
		// If the log already ends in this leader's epoch, do not shorten it (rule keep-what-was-counted). The leader
		// may have counted this server's acknowledgements of the last transactions already, and will send those
		// transactions again.
		if last := zxid.Zxid(packet.Zxid); planned.Last.Epoch() != leader.epoch || last > planned.Last {
			planned.Last, planned.Founding = last, nil
			c.queueWork(Work{Truncate: packet.Kind == Truncate, Snapshot: packet.Kind == Snapshot, Disk: planned})
		}
	case Proposal:
		return c.onProposal(leader, planned, packet)
	case Inform, InformAndActivate: // what observers get instead of a proposal and its commit
		if packet.Kind == InformAndActivate {
			packet.Data = packet.Data[min(8, len(packet.Data)):] // skip the number of the next leader
		}
		c.committed = zxid.Zxid(packet.Zxid)
		return c.onProposal(leader, planned, packet)
	case NewLeader: // the history is complete (rule history-before-epoch)
		planned.Current = leader.epoch
		c.reply(Work{Disk: planned}, append([]Packet{answer}, leader.deferredAcks...)...)
		leader.joined, leader.deferredAcks = true, nil
	case UpToDate:
		leader.ready = true
		if c.isVoter(c.options.Self) {
			c.vote = Vote{State: VoteFollowing, Leader: leader.Server, Zxid: leader.vote.Zxid, Round: leader.vote.Round,
				Epoch: int64(leader.epoch)}
		}
		c.send(Packet{Kind: Acknowledge, Zxid: int64(zxid.New(leader.epoch, 0)), Data: nil})
	case Commit:
		if len(leader.deferredAcks) > 0 && leader.deferredAcks[0].Zxid <= packet.Zxid {
			leader.deferredAcks = leader.deferredAcks[1:]
		}
		if leader.ready { // before that, a majority may not have what the leader sends (rule snapshots-are-committed)
			c.committed = zxid.Zxid(packet.Zxid)
		}
	default: // ignore other packets; the whole log counts, whether it is committed or not
	}
	return true
}

// onProposal appends a transaction to the log, and acknowledges it when it is on disk (rule acknowledge-what-is-on-disk).
func (c *Core) onProposal(leader *link, planned Disk, packet *Packet) bool {
	proposed := zxid.Zxid(packet.Zxid)
	answers := []Packet{{Kind: Acknowledge, Zxid: packet.Zxid}}
	if !c.isVoter(c.options.Self) {
		answers = nil
	}
	if !leader.joined { // the leader first expects the acknowledgement of the history
		leader.deferredAcks, answers = append(leader.deferredAcks, answers...), nil
	}
	if proposed <= planned.Last { // sent again
		c.reply(Work{Disk: planned}, answers...)
		return true
	}
	if proposed != planned.Last+1 && (proposed.Epoch() == planned.Last.Epoch() || proposed.Counter() != 1) {
		return false // this would leave a gap
	}
	planned.Last = proposed
	c.backlog += len(packet.Data)
	t := Transaction{proposed, packet.Data}
	if n := len(c.work) - 1; n > 0 || n == 0 && !c.workInProgress {
		if w := &c.work[n]; len(w.Append) > 0 && w.attempt == leader.Attempt {
			w.Append, w.Disk, w.answers = append(w.Append, t), planned, append(w.answers, answers...)
			return true
		}
	}
	c.reply(Work{Append: []Transaction{t}, Disk: planned}, answers...)
	return true
}

// reply queues disk work, and the replies that the ZooKeeper gets when that work is done.
func (c *Core) reply(w Work, answers ...Packet) {
	w.attempt, w.answers = c.link.Attempt, answers
	c.queueWork(w)
}

// plannedDisk returns what the disk has when all work is done.
func (c *Core) plannedDisk() Disk {
	if n := len(c.work); n > 0 {
		return c.work[n-1].Disk
	}
	return c.self.Disk
}
