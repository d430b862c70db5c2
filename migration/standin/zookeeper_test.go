package standin

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strconv"

	"github.com/zabkeeper/zabkeeper/internal/clock"
	"github.com/zabkeeper/zabkeeper/zab/zxid"
)

// entry is a transaction. Its content tells apart what two leaders have proposed with the same number.
type entry struct {
	zxid    zxid.Zxid
	content uint64
}

func (e entry) String() string { return fmt.Sprintf("%v/%04x", e.zxid, e.content>>48) }

func (e entry) data() []byte { return binary.BigEndian.AppendUint64(nil, e.content) }

func entryOf(p *Packet) entry { return entry{zxid.Zxid(p.Zxid), binary.BigEndian.Uint64(p.Data)} }

// packet is one on the quorum port. A snapshot comes with the history that it stands for.
type packet struct {
	Packet
	history []entry
}

// conn is a connection to a quorum port.
type conn struct {
	from, to int
	id       uint64
	attempt  uint64   // of a stand-in
	up, down []packet // in flight to the leader, and from it

	stage PacketKind // how far its leader has got with it
	last  zxid.Zxid  // of the follower's log
}

// ZooKeeper's limits, shortened: how long a leader waits for followers, and servers for better votes.
const (
	leaderLimit  clock.Millis = 2000
	finalizeWait clock.Millis = 200
)

// fakeZooKeeper imitates a ZooKeeper: FastLeaderElection, Leader, LearnerHandler and Learner.
type fakeZooKeeper struct {
	world   *world
	index   int // its index in the world's machines
	machine *machine

	vote      Vote
	changed   clock.Millis // when the last vote that mattered was sent or received
	announced clock.Millis
	received  map[int]Vote // of this round
	outside   map[int]Vote // of servers that are not looking

	// As a leader:
	epoch     int
	accepted  map[int]int  // servers, and the epochs that they have accepted
	promised  map[int]bool // this epoch
	synced    map[int]bool
	acks      map[zxid.Zxid]map[int]bool
	rank      [2]int       // its current epoch and last zxid when it was elected
	committed int          // how much of its log
	quorumAt  clock.Millis // when a majority was last connected
	serving   bool

	// As a follower:
	conn    *conn
	pending []entry
	joined  bool
}

func (w *world) startZooKeeper(i int) {
	z := &fakeZooKeeper{world: w, index: i, machine: w.machines[i]}
	w.machines[i].runs, w.machines[i].zk = zooKeeper, z
	z.look()
}

func (z *fakeZooKeeper) rankNow() [2]int {
	_, current, _ := z.machine.epochs()
	last, _ := z.machine.end()
	return [2]int{current, int(last)}
}

func newer(a, b [2]int) bool { return a[0] > b[0] || a[0] == b[0] && a[1] > b[1] }

func (z *fakeZooKeeper) look() {
	z.drop()
	r := z.rankNow()
	z.vote = Vote{Leader: z.machine.id, Epoch: int64(r[0]), Zxid: int64(r[1]), Round: z.vote.Round + 1}
	z.received, z.outside = map[int]Vote{z.index: z.vote}, map[int]Vote{}
	z.serving, z.joined, z.pending = false, false, nil
	z.announce()
}

func (z *fakeZooKeeper) drop() {
	for _, k := range slices.Clone(z.world.conns) {
		if k == z.conn || k.to == z.index {
			z.world.hangUp(k)
		}
	}
	z.conn = nil
}

func (z *fakeZooKeeper) announce() {
	z.changed, z.announced = z.world.now, z.world.now
	for j := range z.world.machines {
		z.world.sendVote(z.index, j, z.vote)
	}
}

// receiveVote handles a vote, like ZooKeeper's FastLeaderElection.
func (z *fakeZooKeeper) receiveVote(from int, vote Vote) {
	if z.vote.State != VoteLooking {
		if vote.State == VoteLooking {
			z.world.sendVote(z.index, from, z.vote)
		}
		return
	}
	r := z.rankNow()
	own := Vote{Leader: z.machine.id, Epoch: int64(r[0]), Zxid: int64(r[1])}
	switch {
	case vote.State != VoteLooking:
		if z.outside[from] = vote; vote.Round == z.vote.Round {
			z.received[from] = vote
		}
		leader := z.outside[z.world.index(vote.Leader)]
		votes, others := z.count(vote), 0
		for _, o := range z.outside {
			if o.Leader == vote.Leader && o.Epoch == vote.Epoch {
				others++
			}
		}
		if max(votes, others) >= z.world.majority() && leader.State == VoteLeading {
			z.vote, z.changed = vote, z.world.now
			z.vote.State = VoteFollowing
		}
		return
	case vote.Round < z.vote.Round:
		z.world.sendVote(z.index, from, z.vote)
		return
	case vote.Round > z.vote.Round:
		clear(z.received)
		z.vote = Vote{Leader: own.Leader, Epoch: own.Epoch, Zxid: own.Zxid, Round: vote.Round}
		if vote.compare(&own, Numbering{}) > 0 {
			z.vote = vote
		}
		z.announce()
	case vote.compare(&z.vote, Numbering{}) > 0:
		z.vote = vote
		z.announce()
	}
	z.received[z.index], z.received[from], z.changed = z.vote, vote, z.world.now
}

func (z *fakeZooKeeper) elected() bool {
	return z.count(z.vote) >= z.world.majority() && z.world.now-z.changed >= finalizeWait
}

// count returns the number of equal votes in this round.
func (z *fakeZooKeeper) count(as Vote) (votes int) {
	for _, v := range z.received {
		if v.State = as.State; v == as {
			votes++
		}
	}
	return votes
}

func (z *fakeZooKeeper) tick() {
	switch z.vote.State {
	case VoteLooking:
		switch {
		case !z.elected():
			if z.world.now-z.announced > 2*finalizeWait {
				at := z.changed
				z.announce()
				z.changed = at
			}
		case z.vote.Leader == z.machine.id:
			z.lead()
		default:
			z.vote.State = VoteFollowing
			z.changed = z.world.now
		}
	case VoteFollowing:
		if z.conn == nil && z.world.now-z.changed > leaderLimit/2 {
			z.look()
		} else if z.conn == nil {
			if z.conn = z.world.connect(z.index, z.world.index(z.vote.Leader), 0); z.conn != nil {
				accepted, _, _ := z.machine.epochs()
				z.send(FollowerInfo, zxid.New(zxid.Epoch(accepted), 0), binary.BigEndian.AppendUint64(nil, uint64(z.machine.id)))
			}
		}
	case VoteLeading:
		reached := map[int]bool{z.index: true}
		for _, k := range z.world.conns {
			if k.to == z.index {
				reached[k.from] = true
			}
		}
		if len(reached) >= z.world.majority() {
			z.quorumAt = z.world.now
		}
		if z.world.now-z.quorumAt > leaderLimit || !z.serving && z.world.now-z.changed > 3*leaderLimit {
			z.look()
		}
	default:
	}
}

func (z *fakeZooKeeper) send(kind PacketKind, at zxid.Zxid, data []byte) {
	z.conn.up = append(z.conn.up, packet{Kind: kind, Zxid: int64(at), Data: data})
}

// receive handles a leader's packet, like ZooKeeper's Learner.
func (z *fakeZooKeeper) receive(p packet) {
	z.world.trace(z.index, "receives %d %x from %d", p.Kind, p.Zxid, z.conn.to+1)
	accepted, current, _ := z.machine.epochs()
	epoch := int(uint64(p.Zxid) >> 32)
	switch p.Kind {
	case LeaderInfo:
		last, _ := z.machine.end()
		switch {
		case epoch < accepted:
			z.look()
			return
		case epoch == accepted:
			current = -1
		default:
			z.machine.accepted = strconv.AppendInt(nil, int64(epoch), 10)
		}
		z.send(AckEpoch, last, binary.BigEndian.AppendUint32(nil, uint32(int32(current))))
	case Truncate:
		if last, _ := z.machine.end(); last.Epoch() == zxid.Epoch(accepted) {
			return // ZooKeeper would cut what the leader may have counted already
		}
		for len(z.machine.log) > 0 && int64(z.machine.log[len(z.machine.log)-1].zxid) > p.Zxid {
			z.machine.log = z.machine.log[:len(z.machine.log)-1]
		}
		if last, _ := z.machine.end(); int64(last) != p.Zxid {
			z.look() // ZooKeeper would continue with a gap
		}
	case Snapshot, Proposal:
		if last, _ := z.machine.end(); p.Kind == Snapshot && last.Epoch() == zxid.Epoch(accepted) && int64(last) > p.Zxid {
			return
		} else if p.Kind == Snapshot {
			z.pending = append([]entry{{}}, p.history...) // replaces the log with NEWLEADER
		} else if z.pending = append(z.pending, entryOf(&p.Packet)); z.joined {
			z.store()
		}
	case NewLeader:
		acks := slices.Clone(z.pending)
		z.store()
		z.machine.current = strconv.AppendInt(nil, int64(epoch), 10)
		z.send(Acknowledge, zxid.Zxid(p.Zxid), nil)
		z.joined = true
		for _, e := range acks {
			z.send(Acknowledge, e.zxid, nil)
		}
	case UpToDate:
		z.vote.Epoch = int64(current)
	default:
	}
}

// store writes what was proposed.
func (z *fakeZooKeeper) store() {
	for _, e := range z.pending {
		last, _ := z.machine.end()
		if e == (entry{}) {
			z.machine.log = nil
		} else if e.zxid > last {
			z.machine.log = append(z.machine.log, e)
		}
		if z.joined {
			z.send(Acknowledge, e.zxid, nil)
		}
	}
	z.pending = nil
}
