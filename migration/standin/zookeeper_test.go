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
	attempt  uint64 // of a stand-in
	up, down []packet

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
	w *world
	i int
	m *machine

	vote      Vote
	changed   clock.Millis // the last vote that mattered
	announced clock.Millis
	received  map[int]Vote // of this round
	outside   map[int]Vote // of servers that are not looking

	// As a leader:
	epoch     int
	accepted  map[int]int  // servers, and the epochs that they have accepted
	promised  map[int]bool // this epoch
	synced    map[int]bool
	acks      map[zxid.Zxid]map[int]bool
	rank      [2]int
	committed int // how much of its log
	quorumAt  clock.Millis
	serving   bool

	// As a follower:
	conn    *conn
	pending []entry
	joined  bool
}

func (w *world) startZooKeeper(i int) {
	z := &fakeZooKeeper{w: w, i: i, m: w.machines[i]}
	w.machines[i].runs, w.machines[i].zk = zooKeeper, z
	z.look()
}

func (z *fakeZooKeeper) rankNow() [2]int {
	_, current, _ := z.m.epochs()
	last, _ := z.m.end()
	return [2]int{current, int(last)}
}

func newer(a, b [2]int) bool { return a[0] > b[0] || a[0] == b[0] && a[1] > b[1] }

func (z *fakeZooKeeper) look() {
	z.drop()
	r := z.rankNow()
	z.vote = Vote{Leader: z.m.id, Epoch: int64(r[0]), Zxid: int64(r[1]), Round: z.vote.Round + 1}
	z.received, z.outside = map[int]Vote{z.i: z.vote}, map[int]Vote{}
	z.serving, z.joined, z.pending = false, false, nil
	z.announce()
}

func (z *fakeZooKeeper) drop() {
	for _, k := range slices.Clone(z.w.conns) {
		if k == z.conn || k.to == z.i {
			z.w.hangUp(k)
		}
	}
	z.conn = nil
}

func (z *fakeZooKeeper) announce() {
	z.changed, z.announced = z.w.now, z.w.now
	for j := range z.w.machines {
		z.w.poll(z.i, j, z.vote)
	}
}

// hear is FastLeaderElection.
func (z *fakeZooKeeper) hear(from int, v Vote) {
	if z.vote.State != VoteLooking {
		if v.State == VoteLooking {
			z.w.poll(z.i, from, z.vote)
		}
		return
	}
	r := z.rankNow()
	own := Vote{Leader: z.m.id, Epoch: int64(r[0]), Zxid: int64(r[1])}
	switch {
	case v.State != VoteLooking:
		if z.outside[from] = v; v.Round == z.vote.Round {
			z.received[from] = v
		}
		leader := z.outside[z.w.index(v.Leader)]
		votes, others := z.count(v), 0
		for _, o := range z.outside {
			if o.Leader == v.Leader && o.Epoch == v.Epoch {
				others++
			}
		}
		if max(votes, others) >= z.w.majority() && leader.State == VoteLeading {
			z.vote, z.changed = v, z.w.now
			z.vote.State = VoteFollowing
		}
		return
	case v.Round < z.vote.Round:
		z.w.poll(z.i, from, z.vote)
		return
	case v.Round > z.vote.Round:
		clear(z.received)
		z.vote = Vote{Leader: own.Leader, Epoch: own.Epoch, Zxid: own.Zxid, Round: v.Round}
		if v.compare(&own, Numbering{}) > 0 {
			z.vote = v
		}
		z.announce()
	case v.compare(&z.vote, Numbering{}) > 0:
		z.vote = v
		z.announce()
	}
	z.received[z.i], z.received[from], z.changed = z.vote, v, z.w.now
}

func (z *fakeZooKeeper) elected() bool {
	return z.count(z.vote) >= z.w.majority() && z.w.now-z.changed >= finalizeWait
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
			if z.w.now-z.announced > 2*finalizeWait {
				at := z.changed
				z.announce()
				z.changed = at
			}
		case z.vote.Leader == z.m.id:
			z.lead()
		default:
			z.vote.State = VoteFollowing
			z.changed = z.w.now
		}
	case VoteFollowing:
		if z.conn == nil && z.w.now-z.changed > leaderLimit/2 {
			z.look()
		} else if z.conn == nil {
			if z.conn = z.w.connect(z.i, z.w.index(z.vote.Leader), 0); z.conn != nil {
				accepted, _, _ := z.m.epochs()
				z.send(FollowerInfo, zxid.New(zxid.Epoch(accepted), 0), binary.BigEndian.AppendUint64(nil, uint64(z.m.id)))
			}
		}
	case VoteLeading:
		reached := map[int]bool{z.i: true}
		for _, k := range z.w.conns {
			if k.to == z.i {
				reached[k.from] = true
			}
		}
		if len(reached) >= z.w.majority() {
			z.quorumAt = z.w.now
		}
		if z.w.now-z.quorumAt > leaderLimit || !z.serving && z.w.now-z.changed > 3*leaderLimit {
			z.look()
		}
	default:
	}
}

func (z *fakeZooKeeper) send(kind PacketKind, at zxid.Zxid, data []byte) {
	z.conn.up = append(z.conn.up, packet{Packet: Packet{Kind: kind, Zxid: int64(at), Data: data}})
}

// receive is Learner.
func (z *fakeZooKeeper) receive(p packet) {
	z.w.trace(z.i, "receives %d %x from %d", p.Kind, p.Zxid, z.conn.to+1)
	accepted, current, _ := z.m.epochs()
	epoch := int(uint64(p.Zxid) >> 32)
	switch p.Kind {
	case LeaderInfo:
		last, _ := z.m.end()
		switch {
		case epoch < accepted:
			z.look()
			return
		case epoch == accepted:
			current = -1
		default:
			z.m.accepted = strconv.AppendInt(nil, int64(epoch), 10)
		}
		z.send(AckEpoch, last, binary.BigEndian.AppendUint32(nil, uint32(int32(current))))
	case Truncate:
		if last, _ := z.m.end(); last.Epoch() == zxid.Epoch(accepted) {
			return // ZooKeeper would cut what the leader may have counted already
		}
		for len(z.m.log) > 0 && int64(z.m.log[len(z.m.log)-1].zxid) > p.Zxid {
			z.m.log = z.m.log[:len(z.m.log)-1]
		}
		if last, _ := z.m.end(); int64(last) != p.Zxid {
			z.look() // ZooKeeper would continue with a gap
		}
	case Snapshot, Proposal:
		if last, _ := z.m.end(); p.Kind == Snapshot && last.Epoch() == zxid.Epoch(accepted) && int64(last) > p.Zxid {
			return
		} else if p.Kind == Snapshot {
			z.pending = append([]entry{{}}, p.history...) // replaces the log with NEWLEADER
		} else if z.pending = append(z.pending, entryOf(&p.Packet)); z.joined {
			z.store()
		}
	case NewLeader:
		acks := slices.Clone(z.pending)
		z.store()
		z.m.current = strconv.AppendInt(nil, int64(epoch), 10)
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
		last, _ := z.m.end()
		if e == (entry{}) {
			z.m.log = nil
		} else if e.zxid > last {
			z.m.log = append(z.m.log, e)
		}
		if z.joined {
			z.send(Acknowledge, e.zxid, nil)
		}
	}
	z.pending = nil
}
