package standin

import (
	"encoding/binary"
	"slices"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/wire/zookeeper"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// If a stand-in's history is newer than that of every ZooKeeper, and the stand-ins are not a majority, it "lends" its
// history: it leads for one epoch, in which it proposes nothing. Afterwards, the ZooKeepers have everything, and one of
// them leads (rule lend-the-history).

const (
	// lendTimeout is how long a server waits for the next reply.
	lendTimeout clock.Millis = 5000
	// applyTime is how long the ZooKeepers get to apply the history on their disks to their trees.
	applyTime clock.Millis = 100
)

// Send is something to send on a connection that another server has opened to this one's quorum port.
type Send struct {
	Link    uint64
	Copy    bool // before Packets, send a Snapshot packet and the tree, up to Disk.Last of the Status
	Packets []Packet
	Close   bool // close at once, even in the middle of a send; Copy and Packets are then unset
}

// loan is the state of a server while it lends its history.
type loan struct {
	epoch          zxid.Epoch // 0 before a majority has connected
	borrowers      []*borrower
	lastProgressAt clock.Millis // when something has last happened
	completedAt    clock.Millis // when all borrowers that received the history had applied it; 0 until then
}

// borrower is a server that gets the history.
type borrower struct {
	link     uint64
	id       zxid.ServerID
	accepted zxid.Epoch
	last     zxid.Zxid
	stage    stage
	promised bool // it has promised the epoch to this server, and to no other one
}

// stage is how far a borrower has got in ZooKeeper's handshake.
type stage uint8

const (
	connected stage = iota
	offered         // it was sent the epoch
	answered        // it has sent the last zxid of its log
	copying         // it was sent the history
	copied          // it has acknowledged the history
	serving         // has been told that it is up to date
	applied         // it has acknowledged that it is up to date
)

// Sends returns what to send to the borrowers now, and empties the queue.
func (c *Core) Sends() []Send {
	out := c.sends
	c.sends = nil
	return out
}

// Gone reports that a borrower has disconnected.
func (c *Core) Gone(link uint64) {
	if c.loan != nil {
		c.loan.borrowers = slices.DeleteFunc(c.loan.borrowers, func(b *borrower) bool { return b.link == link })
		c.act()
	}
}

// ReceiveFrom handles a packet on a connection to this server's quorum port.
func (c *Core) ReceiveFrom(link uint64, p Packet) {
	if c.loan == nil || !c.handleBorrower(link, &p) {
		c.sends = append(c.sends, Send{Link: link, Close: true})
		c.Gone(link)
		return
	}
	c.act()
}

// handleBorrower handles a packet of a borrower. It returns false if the connection should end.
func (c *Core) handleBorrower(link uint64, packet *Packet) bool {
	lending := c.loan
	lending.lastProgressAt = c.now
	i := slices.IndexFunc(lending.borrowers, func(b *borrower) bool { return b.link == link })
	if i < 0 {
		if packet.Kind != FollowerInfo || len(packet.Data) < 8 {
			return false
		}
		b := &borrower{link: link, id: c.options.Ours(int64(binary.BigEndian.Uint64(packet.Data))),
			accepted: zxid.Zxid(packet.Zxid).Epoch()}
		lending.borrowers = append(lending.borrowers, b)
		return b.id != c.options.Self && c.isVoter(b.id)
	}
	switch b := lending.borrowers[i]; {
	case packet.Kind == AckEpoch && b.stage == offered && len(packet.Data) >= 4:
		current, last := binary.BigEndian.Uint32(packet.Data), zxid.Zxid(packet.Zxid)
		epoch, end := c.self.Disk.end()
		b.stage, b.last, b.promised = answered, last, current != ^uint32(0)
		return !b.promised || zxid.Epoch(current) < epoch || zxid.Epoch(current) == epoch && last <= end
	case packet.Kind == Acknowledge && b.stage == copying:
		b.stage = copied
	case packet.Kind == Acknowledge && b.stage == serving:
		b.stage = applied
	default:
	}
	return true
}

// majorityReached reports whether this server and the borrowers for which hasReached is true are a majority.
func (c *Core) majorityReached(hasReached func(*borrower) bool) bool {
	return c.quorum(func(id zxid.ServerID, _ *Status) bool {
		return id == c.options.Self || slices.ContainsFunc(c.loan.borrowers, func(b *borrower) bool { return b.id == id && hasReached(b) })
	})
}

// lend takes each step of the loan once a majority has completed the previous step.
func (c *Core) lend() {
	lending, next := c.loan, c.self.Disk
	reached := c.majorityReached(func(*borrower) bool { return true })
	if slices.ContainsFunc(lending.borrowers, func(b *borrower) bool { return b.stage == copying }) {
		lending.lastProgressAt = c.now // a large tree takes its time
	}
	if c.now-lending.lastProgressAt > lendTimeout || lending.completedAt != 0 && c.now-lending.completedAt >= applyTime {
		c.becomeLooking()
		return
	}
	if reached && c.self.Step == Begun {
		for _, b := range lending.borrowers {
			lending.epoch = max(lending.epoch, b.accepted)
		}
		lending.epoch = max(lending.epoch, next.Accepted, next.Last.Epoch()) + 1
		next.Accepted, c.self.Epoch = lending.epoch, lending.epoch
		c.queueWork(Work{Disk: next, step: Promised})
	}
	if c.self.Step == Promised && c.majorityReached(func(b *borrower) bool { return b.stage >= copied }) {
		next.Current = lending.epoch
		c.queueWork(Work{Disk: next, step: Accepted})
	}
	promised, allApplied := c.majorityReached(func(b *borrower) bool { return b.promised }), c.self.Step == Accepted
	for _, b := range lending.borrowers {
		c.advance(b, promised)
		allApplied = allApplied && (b.stage < copied || b.stage == applied)
	}
	if allApplied && lending.completedAt == 0 {
		lending.completedAt = c.now
	}
}

// advance sends a borrower what it waits for. The argument 'promised' says that a majority has promised the epoch.
func (c *Core) advance(b *borrower, promised bool) {
	s, last := Send{Link: b.link}, c.self.Disk.Last
	switch {
	case b.stage == connected && c.self.Step >= Promised:
		b.stage = offered
		s.Packets = []Packet{{Kind: LeaderInfo, Zxid: int64(zxid.New(c.loan.epoch, 0)), Data: binary.BigEndian.AppendUint32(nil, zookeeper.ProtocolVersion)}}
	case b.stage == answered && promised:
		b.stage = copying
		s.Copy = b.last != last
		if !s.Copy {
			s.Packets = []Packet{{Kind: Diff, Zxid: int64(last)}}
		}
		s.Packets = append(s.Packets, Packet{Kind: NewLeader, Zxid: int64(zxid.New(c.loan.epoch, 0))})
	case b.stage == copied && c.self.Step >= Accepted:
		b.stage = serving
		s.Packets = []Packet{{Kind: UpToDate, Zxid: -1}}
	default:
		return
	}
	c.sends = append(c.sends, s)
}
